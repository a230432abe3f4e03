/** Runs the real command line once for each message of the parent, and replies with a `CliResult`. */
import { on } from 'node:events';
import { enableCompileCache } from 'node:module';
import { join } from 'node:path';
import { stopCoverage, takeCoverage } from 'node:v8';

enableCompileCache(join(import.meta.dirname, '../../../node_modules/.cache/poster-node'));
process.once('disconnect', () => {
	stopCoverage();
	process.exit();
});
const { run } = await import('../../../src/cli/run.ts');

// Each run adds listeners.
for (const emitter of [process, process.stdout]) emitter.setMaxListeners(0);
for await (const [{ args, env }] of on(process, 'message')) {
	const texts = { stdout: '', stderr: '' };
	for (const name of ['stdout', 'stderr'] as const) {
		process[name].write = (text) => {
			texts[name] += text;
			return true;
		};
	}
	for (const name of Object.keys(process.env)) if (!(name in env)) delete process.env[name];
	Object.assign(process.env, env);
	process.argv.splice(2, Infinity, ...args);
	process.exitCode = 0;
	await run();
	// A command that handles signals has released the channel.
	process.channel.ref();
	// This process outlives the tests, so at its exit `npm test -- PATH` would already have read the coverage.
	takeCoverage();
	process.send({ code: process.exitCode, ...texts });
}
