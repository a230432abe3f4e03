/** Preload as `--import moved-server.ts?from=ORIGIN&to=ORIGIN` to send a process's requests for one server to another. */
const { from, to } = Object.fromEntries(new URL(import.meta.url).searchParams);
const { fetch } = globalThis;
globalThis.fetch = (url, init) => fetch(url instanceof URL ? url.href.replace(from, to) : url, init);
