/** Storage paths, spools and homes that fail, fill up or lose their permissions. */
import { chmod, mkdir, open, readFile, rename, rm, rmdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { LEAN, LONG_EPOCHS, MINER } from '../layouts.ts';
import { run } from '../machine.ts';
import type { Rig } from '../rig.ts';
import type { Fault } from '../trial.ts';

const PERMISSIONS = /permission|chmod|chown/i;
const spoolOf = (rig: Rig): string => rig.machine('prover-1').spool;
const sealedFile = ({ disk }: Rig): string => join(disk, `sealed/s-t0${MINER}-1`);

const PATH = { layout: LEAN, codes: ['storage-unavailable'], names: ({ disk }) => ['storage-1', disk] };
const NAS = { ...PATH, needs: 'fuse', names: ({ nas }) => ['storage-1', nas] } as const;
const SECTOR = { ...PATH, codes: ['sectors-at-risk'] };
const SPOOL = { layout: LEAN, codes: ['spool-unusable'], names: (rig) => ['prover-1', spoolOf(rig)] };

/** Writes until the disk is full. */
async function fill(path: string): Promise<void> {
	await using file = await open(path, 'w');
	try {
		for (;;) await file.write(Buffer.alloc(64 * 1024));
	} catch (error) {
		if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
	}
}

function filled(folder: (rig: Rig) => string): Fault['inject'] {
	return async (rig) => {
		const filler = join(folder(rig), 'filler');
		await fill(filler);
		return (operator) => operator.told(/free|space/i, () => rm(filler));
	};
}

export const DISK_FAULTS: Record<string, Fault> = {
	'disk-unmounted': {
		...PATH,
		async inject({ disk }) {
			await rename(disk, `${disk}.away`);
			await mkdir(disk);
			return (operator) => operator.told(/mount/i, () => rmdir(disk).then(() => rename(`${disk}.away`, disk)));
		},
	},
	'disk-unreadable': {
		...PATH,
		needs: 'modes',
		async inject({ disk }) {
			await chmod(disk, 0);
			return (operator) => operator.told(PERMISSIONS, () => chmod(disk, 0o755));
		},
	},
	'disk-errors': {
		...NAS,
		async inject({ mount }) {
			mount.fail();
			return (operator) => operator.told(/disk|mount/i, mount.resume);
		},
	},
	'mount-hangs': {
		...NAS,
		layout: LONG_EPOCHS,
		async inject({ mount }) {
			mount.hang();
			return (operator) => operator.told(/mount|server/i, mount.resume);
		},
	},
	'sector-deleted': {
		...SECTOR,
		async inject(rig) {
			const bytes = await readFile(sealedFile(rig));
			await rm(sealedFile(rig));
			return (operator) => operator.told(/restore/i, () => writeFile(sealedFile(rig), bytes));
		},
	},
	'sector-overwritten': {
		...SECTOR,
		async inject(rig) {
			const bytes = await readFile(sealedFile(rig));
			await writeFile(sealedFile(rig), Buffer.alloc(bytes.length));
			return (operator) => operator.told(/restore/i, () => writeFile(sealedFile(rig), bytes));
		},
	},
	'spool-full': { ...SPOOL, needs: 'tmpfs', inject: filled(spoolOf) },
	'spool-read-only': {
		...SPOOL,
		needs: 'tmpfs',
		async inject(rig) {
			await run('mount', ['-o', 'remount,ro', spoolOf(rig)]);
			return (operator) => operator.told(/mount|writ/i, () => run('mount', ['-o', 'remount,rw', spoolOf(rig)]));
		},
	},
	'spool-forbidden': {
		...SPOOL,
		needs: 'modes',
		async inject(rig) {
			await chmod(spoolOf(rig), 0);
			return (operator) => operator.told(PERMISSIONS, () => chmod(spoolOf(rig), 0o700));
		},
	},
	'home-full': {
		layout: LEAN,
		needs: 'tmpfs',
		codes: ['store-stalled'],
		names: (rig) => ['chain-1', rig.home('chain-1')],
		inject: filled((rig) => rig.home('chain-1')),
	},
};
