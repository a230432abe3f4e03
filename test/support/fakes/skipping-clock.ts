/** Preload with `--import`. Each number that the parent sends moves the wall clock ahead by that many milliseconds. */
const now = Date.now;
let skippedMs = 0;
Date.now = () => now() + skippedMs;
process.on('message', (ms: unknown) => {
	if (typeof ms === 'number') skippedMs += ms;
});
process.channel?.unref();
