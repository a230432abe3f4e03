/** Storage paths, spools and homes that fail. test/integration/machine-faults.test.ts has real full disks and file modes. */
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { World } from '../../world.ts';
import { type Fault, simulated } from '../case.ts';
import { DISK, LONG_EPOCHS, MINER } from '../layouts.ts';

const spoolOf = (world: World): string => world.machine('prover-1').home.paths.spool;

const PATH = { codes: ['storage-unavailable'], names: ['storage-1', DISK] };
const SECTOR = { ...PATH, codes: ['sectors-at-risk'] };
const SPOOL = { codes: ['spool-unusable'], names: (world: World) => ['prover-1', spoolOf(world)] };

export const DISK_FAULTS: Record<string, Fault> = {
	'disk-unmounted': { ...PATH, inject: simulated('disk-unmounted', DISK, /mount/i) },
	'disk-unreadable': { ...PATH, inject: simulated('disk-unreadable', DISK, /`sudo setfacl -m u:poster-node:rX /) },
	'disk-errors': { ...PATH, inject: simulated('mount-stale', DISK, /disk|mount/i) },
	'mount-hangs': { ...PATH, layout: LONG_EPOCHS, inject: simulated('mount-hangs', DISK, /mount|server/i) },
	'sector-deleted': { ...SECTOR, inject: simulated('sector-deleted', `${DISK} ${MINER}`, /restore/i) },
	'sector-overwritten': { ...SECTOR, inject: simulated('sector-overwritten', `${DISK} ${MINER}`, /restore/i) },
	'spool-full': { ...SPOOL, inject: simulated('spool-full', 'prover-1', /free|space/i) },
	'spool-deleted': {
		...SPOOL,
		async inject(world) {
			rmSync(spoolOf(world), { recursive: true });
			return (operator) => operator.told(/`mkdir -p (\S+)`/, ([, path]) => mkdirSync(path));
		},
	},
	'home-unwritable': {
		codes: ['store-stalled'],
		names: (world) => ['chain-1', world.machine('chain-1').home.paths.root],
		async inject(world) {
			// A directory in the place of the test file refuses the write, even for root.
			const obstacle = join(world.machine('chain-1').home.paths.root, 'write-test');
			mkdirSync(obstacle);
			return (operator) => operator.told(/free|space/i, () => rmSync(obstacle, { recursive: true }));
		},
	},
	// The node cannot publish its alarm, so another member must relay it.
	'store-hangs': {
		codes: ['store-stalled'],
		names: ['chain-1'],
		async inject(world) {
			const { store } = world.machine('chain-1');
			store.hold();
			return (operator) => operator.told(/disk/i, () => store.release());
		},
	},
};
