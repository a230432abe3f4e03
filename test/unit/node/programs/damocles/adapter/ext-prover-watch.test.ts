import assert from 'node:assert/strict';
import { test } from 'node:test';
import { limits } from '../../../../../../src/domain/limits.ts';
import { ADAPTER_REQUEST_MS } from '../../../../../../src/miner-protocols/adapter-list.ts';
import { ExtProverWatch } from '../../../../../../src/node/programs/damocles/adapter/ext-prover-watch.ts';
import { adapterPorts } from '../../../../../support/adapter-ports.ts';

test('an ext-prover that stops announcing itself stays listed, with a critical alarm until it returns', () => {
	const ports = adapterPorts();
	const watch = new ExtProverWatch(ports);
	const after = (ms) => {
		ports.clock.advance(ms);
		watch.check();
		return [...ports.alarms].map(([name, { severity }]) => `${name} ${severity}`);
	};
	watch.announced('window');
	assert.deepEqual(after(limits.extProverSilenceMs - 1), []);
	assert.deepEqual(after(1), ['damocles-window/ext-prover critical']);
	assert.equal(ports.adapters.list().length, 1);
	watch.announced('window');
	assert.deepEqual(after(0), []);
});

test('a request lists no ext-prover, and a burst from one that is listed changes the list once', () => {
	const ports = adapterPorts();
	const watch = new ExtProverWatch(ports);
	watch.requested('window');
	assert.deepEqual(ports.adapters.list(), []);
	watch.announced('window');
	const times = [5, ADAPTER_REQUEST_MS - 1, 1].map((ms) => {
		ports.clock.advance(ms);
		watch.requested('window');
		return ports.adapters.list()[0].lastRequestWallMs;
	});
	assert.deepEqual(times, [5, 5, 5 + ADAPTER_REQUEST_MS]);
});
