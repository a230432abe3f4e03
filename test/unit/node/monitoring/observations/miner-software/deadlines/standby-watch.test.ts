import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Bitfield } from '../../../../../../../src/domain/bitfield.ts';
import { StandbyWatch } from '../../../../../../../src/node/monitoring/observations/miner-software/deadlines/standby-watch.ts';

const miner = 1000;

/** The mesh sends one deadline late. The next one lands early, with a message from the mesh's sender. */
function outageLasts(sendsFirst: boolean): boolean {
	const watch = new StandbyWatch({
		core: {
			partitions: () => [160, 220].map((close) => ({ item: { kind: 'post', miner, close, partition: 0 } })),
			sendsFirst: ({ close }) => sendsFirst && close === 220,
			outcomeOf: () => ({ message: {} }),
		},
		values: { list: () => [], publish: () => undefined, retract: () => undefined },
		alarms: { replace: () => undefined },
		roster: () => ({ miners: [] }),
	});
	const see = (epoch: number, open: number, posted: number[]): void => {
		const challenge = { miner, deadline: 0, open, close: open + 60 };
		const view = {
			miner,
			epoch,
			mode: { mode: 'standby', beforeCloseEpochs: 20 },
			challenges: [{ challenge, due: [{ partition: 0 }], posted: Bitfield.of(posted) }],
		};
		watch.update([{ view, program: { name: 'Curio' } }], [miner]);
	};
	see(100, 100, []);
	see(140, 100, []);
	assert.ok(watch.hasOutage(miner));
	see(163, 160, [0]);
	return watch.hasOutage(miner);
}

test('a proof that standby has sent first does not show that the miner software works again', () => {
	assert.equal(outageLasts(false), false);
	assert.equal(outageLasts(true), true);
});
