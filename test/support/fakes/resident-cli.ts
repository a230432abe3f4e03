/** Runs the real command line once for each list of arguments that the parent sends, and replies with a `CliResult`. */
import { on } from 'node:events';
import { run } from '../../../src/cli/run.ts';

// Each run adds a listener.
process.stdout.setMaxListeners(0);
for await (const [args] of on(process, 'message')) {
	const texts = { stdout: '', stderr: '' };
	for (const name of ['stdout', 'stderr'] as const) {
		process[name].write = (text) => {
			texts[name] += text;
			return true;
		};
	}
	process.argv.splice(2, Infinity, ...args);
	process.exitCode = 0;
	await run();
	process.send({ code: process.exitCode, ...texts });
}
