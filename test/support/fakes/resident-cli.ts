/** Runs the real command line once for each message of the parent, and replies with a `CliResult`. */
import { on } from 'node:events';
import { enableCompileCache } from 'node:module';
import { join } from 'node:path';

enableCompileCache(join(import.meta.dirname, '../../../node_modules/.cache/poster-node'));
process.once('disconnect', () => process.exit());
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
	process.send({ code: process.exitCode, ...texts });
}
