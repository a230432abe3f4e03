import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as settle } from 'node:timers/promises';
import { limits } from '../../../../../src/domain/limits.ts';
import { parseConfig } from '../../../../../src/node/base/config/config.ts';
import { LiveConfig } from '../../../../../src/node/base/config/reload/live-config.ts';
import { Reloader } from '../../../../../src/node/operations/reload/reloader.ts';
import { recordedAlarms } from '../../../../support/alarms.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { silentLog } from '../../../../support/silent-log.ts';

const file = '/home/config.toml';
const level = (name) => parseConfig(`log_level = "${name}"`, file);

/** The test settles each read of the file. `origins` has the sources of the settings in it. */
function setUp(origins = []) {
	const settings = new LiveConfig(level('info'));
	const clock = new ManualClock();
	const reads = [];
	settings.follow(['log_level']);
	const { alarms, changes } = recordedAlarms();
	const load = async () => ({ config: await reads[reads.push(Promise.withResolvers()) - 1].promise, origins });
	const ports = { settings, clock, alarms, log: silentLog, tasks: new AbortController(), name: () => 'node' };
	return { reloader: new Reloader(ports, { file, origins: [], load }), settings, clock, reads, changes };
}

test('reloads run one at a time, and all that arrive meanwhile share one later read of the file', async () => {
	const { reloader, settings, reads } = setUp();
	const first = reloader.reload('command');
	await settle();
	const others = Promise.all([reloader.reload('SIGHUP'), reloader.reload('command')]);
	await settle();
	assert.equal(reads.length, 1);
	reads[0].resolve(level('warn'));
	await first;
	await settle();
	reads[1].resolve(level('debug'));
	assert.partialDeepStrictEqual(await others, [{ applied: ['log_level'] }, { applied: ['log_level'] }]);
	assert.deepEqual([reads.length, settings.current.logLevel], [2, 'debug']);
});

test('a read that hangs is reported, blocks no further thread, and is applied when it returns', async () => {
	const { reloader, settings, clock, reads, changes } = setUp();
	for (const request of [() => reloader.reload('SIGHUP'), () => reloader.preview()]) {
		const pending = request();
		clock.advance(limits.reloadMs);
		await assert.rejects(pending, { code: 'reload-pending' });
	}
	assert.deepEqual([reads.length, changes], [1, ['+reload-failed config']]);
	reads[0].resolve(level('warn'));
	await settle();
	assert.deepEqual([settings.current.logLevel, changes.at(-1)], ['warn', '-reload-failed config']);
});

test('a setting that waits for a restart keeps its value and its source', async () => {
	const origins = ['log_level', 'spool.max_bytes'].map((key) => ({ key, source: 'file', origin: file }));
	const { reloader, reads } = setUp(origins);
	const reloaded = reloader.reload('command');
	await settle();
	reads[0].resolve(parseConfig('log_level = "warn"\nspool.max_bytes = "1 GiB"', file));
	await reloaded;
	assert.partialDeepStrictEqual(reloader.settings().settings, [
		{ key: 'log_level', value: 'warn', source: 'file' },
		{ key: 'spool.max_bytes', value: 2 ** 31, source: 'default' },
	]);
});
