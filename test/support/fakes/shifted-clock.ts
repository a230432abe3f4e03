/** Preload as `--import shifted-clock.ts?byMs=N` to move a process's wall clock by N milliseconds. */
const byMs = Number(new URL(import.meta.url).searchParams.get('byMs'));
const now = Date.now;
Date.now = () => now() + byMs;
