/**
 * The story of a whole site, at any size. A test plays a small one, and `npm run bench -- machines` the largest.
 *
 * Curio runs on every storage server, and every disk has sectors of every miner. The mesh proves half of the miners,
 * and stands by for the others. Each miner has long had faulty sectors.
 *
 * All machines start together. Then a server is switched off, the enclosure of another dies, and a third loses files. Two
 * deadlines pass, and all three faults are repaired. The story is judged by the chain and by the pages.
 */
import assert from 'node:assert/strict';
import { writeSettings } from '../../../src/node/base/messaging/settings-file.ts';
import { type Layout, type MachineLayout, range } from './layout.ts';
import type { Machine } from './machine.ts';
import type { Notification } from './receivers.ts';
import { markFaulty } from './sectors.ts';
import { NOTICE_EPOCHS, SECTOR_BYTES } from './steps/monitored.ts';
import type { World } from './world.ts';

export interface SiteSize {
	readonly members: number;
	readonly miners: number;
	/** In each storage server. */
	readonly disks: number;
}

const DEADLINES = [1, 2];
const MEMBERS_PER_PROVER = 25;
/** They are faulty on chain, and their files are gone. */
const OLD_FAULTS = [10_000, 10_001];
/** The members' first reports and rehearsals are over this long after the miners are safe. */
const SETTLE_EPOCHS = 6;
/** Every member refreshes its reports once in this time. */
const IDLE_EPOCHS = 8;
/** A proof that skips sectors waits for them until shortly before the close. */
const LAST_EPOCHS = 14;

/** Each miner's sector n is on the disk /mnt/dn, and the sectors alternate between the deadlines. */
export function siteLayout({ members, miners, disks }: SiteSize, epochMs = 30_000): Layout {
	const ids = range(miners, 1000);
	const provers = Math.max(2, Math.round(members / MEMBERS_PER_PROVER));
	const servers = range(members - provers - 2).map((index): MachineLayout => {
		const diskOf = (sector: number) => [`/mnt/d${sector}`, Object.fromEntries(ids.map((id) => [id, [sector]]))];
		const paths = Object.fromEntries(range(disks, index * disks).map(diskOf));
		return { name: `storage-${index + 1}`, roles: ['storage'], disks: paths };
	});
	const sectors = [...range(servers.length * disks), ...OLD_FAULTS];
	const deadlines = Object.fromEntries(DEADLINES.map((index, at) => [index, sectors.filter((one) => one % 2 === at)]));
	const chainNode = { roles: ['chain', 'submitter'], receivers: ['ops'], hasRecord: true } as const;
	return {
		machines: [
			...range(2).map((index) => ({ ...chainNode, name: `chain-${index + 1}`, fullNodes: [index] })),
			...range(provers, 1).map((number) => ({ name: `prover-${number}`, roles: ['prover'] as const, slots: 8 })),
			...servers,
		],
		miners: ids.map((id) => ({ id, mode: id % 2 === 0 ? 'active' : 'standby', deadlines })),
		caller: 'curio',
		softwareMachines: servers.map(({ name, disks }) => ({ name, stores: Object.keys(disks), proves: 'window' })),
		// The faults must come before the first challenge, however long the start takes.
		startEpoch: 2880 - 60,
		epochMs,
		proveMs: epochMs,
	};
}

/** It is called at the end of each phase of the story. */
type OnPhase = (name: string) => unknown;

/** The story up to its first fault. `world` has the layout of `siteLayout`, and its nodes have not started. */
export async function startSite(world: World, onPhase: OnPhase): Promise<void> {
	await startTogether(world);
	await onPhase('start');
	await world.epochs(SETTLE_EPOCHS);
	await onPhase('settling');
	await world.epochs(IDLE_EPOCHS);
	await onPhase('idle');
	const needless = world.notifications.filter(({ code }) => code !== 'sectors-faulty');
	assert.equal(needless.length, 0, textsOf(needless));
}

export async function playSite(world: World, onPhase: OnPhase = () => undefined): Promise<void> {
	await startSite(world, onPhase);

	const [enclosure, emptied, dead] = range(3, 1).map((number) => world.machine(`storage-${number}`));
	const [disk] = emptied.disks;
	const files = sectorsOn([disk]);
	await expectPage(world, dead, sectorsOn(dead.disks), () => dead.switchOff());
	await onPhase('dead server');
	await expectPage(world, enclosure, sectorsOn(enclosure.disks), () => setOutage(enclosure, 'unmounted'));
	await onPhase('dead enclosure');
	await expectPage(world, emptied, files, () => disk.miners.map((miner) => disk.delete(miner, files)));
	await onPhase('lost files');

	const unreadable = [...sectorsOn(enclosure.disks), ...files, ...sectorsOn(dead.disks)];
	for (const index of DEADLINES) {
		await passDeadline(world, index);
		await onPhase(`deadline ${index}`);
	}
	for (const { id } of world.layout.miners)
		assert.deepEqual(new Set(world.chain.faults(id)), new Set([...unreadable, ...OLD_FAULTS]), `the faults of f0${id}`);

	setOutage(enclosure, undefined);
	for (const miner of disk.miners) disk.write(miner, files);
	await dead.switchOn();
	await world.epochs(SETTLE_EPOCHS);
	await onPhase('repair');
	await expectRecoveries(world, unreadable);
	await onPhase('recovery');
	const aboutDeadlines = world.notifications.filter(({ code }) => code.startsWith('deadline-'));
	assert.equal(aboutDeadlines.length, 0, textsOf(aboutDeadlines));
}

const textsOf = (notifications: readonly Notification[]): string => notifications.map(({ text }) => text).join('\n\n');

/** Every miner has the same sector numbers on a disk. */
const sectorsOn = (disks: Machine['disks']): number[] => disks.flatMap((disk) => disk.sectors(1000));

function setOutage({ disks }: Machine, outage: 'unmounted' | undefined): void {
	for (const disk of disks) disk.outage = outage;
}

/** The operator acknowledges the old faults. Returns when both chain nodes call every miner safe. */
async function startTogether(world: World): Promise<void> {
	for (const { id } of world.layout.miners) markFaulty(world, id, OLD_FAULTS);
	// As in a new mesh, the servers learn the miners' modes from the first members.
	for (const { home, disks } of world.machines) if (disks.length > 0) await writeSettings(home.paths, []);
	await world.time.during(Promise.all(world.machines.map((machine) => machine.boot())));
	const [first] = world.machines;
	const listsAll = async (): Promise<boolean> => {
		const { incidents } = await first.get('/alerts');
		return incidents.filter(({ code }) => code === 'sectors-faulty').length === world.layout.miners.length;
	};
	await world.until('the old faults are listed', listsAll, NOTICE_EPOCHS);
	await first.post('/alerts/ack', { target: 'sectors-faulty', forMs: 7 * 86_400_000 });
	const isSafeOn = async (name: string): Promise<boolean> =>
		(await world.machine(name).get('/verdicts')).verdicts.every(({ state }) => state === 'safe');
	await world.until('all miners are safe', async () => (await isSafeOn('chain-1')) && isSafeOn('chain-2'), 30);
}

/** The fault must page once, with the server's name and the power of these sectors of every miner. */
async function expectPage(world: World, server: Machine, sectors: number[], inject: () => unknown): Promise<void> {
	const before = world.notifications.length;
	inject();
	await world.until(`a page about ${server.name}`, () => world.notifications.length > before, NOTICE_EPOCHS);
	// That is longer than the second sender's turn.
	await world.epochs(1);
	const sent = world.notifications.slice(before);
	assert.deepEqual(
		sent.map(({ severity, node, powerBytes }) => [severity, node, powerBytes / SECTOR_BYTES]),
		[['critical', server.name, sectors.length * world.layout.miners.length]],
		textsOf(sent),
	);
}

/** Skips the epochs in which nothing is left to do. */
async function passDeadline(world: World, index: number): Promise<void> {
	const { chain, layout } = world;
	const { challenge, open, close } = chain.deadline(1000, index);
	const haveLanded = (): boolean => layout.miners.every(({ id }) => chain.hasLanded(id, index));
	await world.warpTo(challenge);
	await world.epochs(4);
	await world.warpTo(open);
	await world.epochs(4);
	await world.warpTo(close - LAST_EPOCHS);
	await world.until(`the proofs of deadline ${index} land`, haveLanded, LAST_EPOCHS - 2);
	// The nodes must see the proofs before the time jumps.
	await world.epochs(2);
	await world.warpTo(close);
}

/** The mesh declares the recoveries of its own miners on the next day. Curio does that for the others. */
async function expectRecoveries(world: World, sectors: readonly number[]): Promise<void> {
	const { chain, layout } = world;
	const declared = (id: number): number[] =>
		chain.miner(id).deadlines.flatMap(({ partitions }) => partitions.flatMap(({ recoveries }) => [...recoveries]));
	const active = layout.miners.filter(({ mode }) => mode === 'active');
	await world.warpTo(chain.deadline(1000, DEADLINES[0]).faultCutoff - 60);
	await world.find(() => active.every(({ id }) => declared(id).length >= sectors.length), 30);
	for (const { id } of active) assert.deepEqual(new Set(declared(id)), new Set(sectors), `the recoveries of f0${id}`);
}
