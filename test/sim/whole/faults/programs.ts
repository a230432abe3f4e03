/** Faults of the miner software, with or without an adapter. */

import { FIL } from '../../../support/programs/daemon.ts';
import { type Layout, type MinerLayout, sectorsOf, submits } from '../layout.ts';
import type { Curio } from '../programs/curio.ts';
import { type Damocles, WorkerProver } from '../programs/damocles.ts';
import { LotusMiner } from '../programs/lotus.ts';
import type { Caller } from '../programs/program.ts';
import type { World } from '../world.ts';
import { empty } from './chain.ts';
import { allOf, type FaultKind, type FaultKinds, minerOf, type Repair, set, sharing, withRole } from './fault.ts';
import { killPart, neededParts } from './parts.ts';

const addressOf = ({ id }: MinerLayout): string => `f0${id}`;

/** The miners whose deadlines the caller proves. */
const attached = ({ caller, miners }: Layout): MinerLayout[] =>
	miners.filter(({ mode = 'active' }) => caller !== undefined && mode !== 'active');

/** Those that depend on the caller. Only a chain node sees their deadlines and their funds. */
const followed = (layout: Layout): MinerLayout[] =>
	attached(layout).filter((miner) => !submits(miner) && withRole('chain')(layout).length > 0);

const callerOf = ({ callers }: World, miner: string): Caller =>
	callers.find(({ miners }) => miners.some(({ id }) => id === minerOf(miner)));

const hasAdapter = ({ machines }: Layout): boolean => machines.some((machine) => machine.hasAdapter);
const hasRecord = ({ machines }: Layout): boolean => machines.some((machine) => machine.hasRecord);

/** Only the layouts with this trait can have the fault. */
const needing = (has: (layout: Layout) => boolean, kind: FaultKind): FaultKind => ({
	...kind,
	places: (layout) => (has(layout) ? kind.places(layout) : []),
});

/** Without a record, the mesh only takes Curio's calls, and makes none. */
const isUnprobed = (layout: Layout): boolean => layout.caller === 'curio' && !hasRecord(layout);

function onCaller(inject: (caller: Caller) => Repair | Promise<Repair>, ...kinds: readonly string[]): FaultKind {
	const minersOf = (layout: Layout) => (isUnprobed(layout) ? followed(layout) : attached(layout));
	return {
		places: (layout) =>
			kinds.length === 0 || kinds.includes(layout.caller) ? minersOf(layout).map((one) => `f0${one.id} caller`) : [],
		inject: (world, miner) => inject(callerOf(world, miner)),
		showsInDeadline: isUnprobed,
	};
}

/** Only the requests at an adapter show these faults early. Without one, the proof is merely late. */
const inDeadline = (
	inject: (caller: Caller) => Repair | Promise<Repair>,
	has: (miner: MinerLayout) => boolean = () => true,
): FaultKind => ({
	places: (layout) => (hasAdapter(layout) ? followed(layout) : []).filter(has).map(({ id }) => `f0${id} caller`),
	inject: (world, miner) => inject(callerOf(world, miner)),
	showsInDeadline: () => true,
});

/** Edits the program's config file, and restarts the program. */
export async function setProving(caller: Caller, miner: number, isOn: boolean): Promise<void> {
	if (caller instanceof LotusMiner) {
		caller.disablesWindowPost = !isOn;
		caller.writeRepo();
	} else {
		const damocles = caller as Damocles;
		damocles.disabled[isOn ? 'delete' : 'add'](miner);
		damocles.writeConfig();
	}
	await caller.restart();
}

/** lotus-miner and Damocles do not return to a partition by themselves. The operator does only what a message says. */
async function restartAsAdvised(caller: Caller): Promise<void> {
	const isAdvised = (step: RegExp): boolean => caller.world.notifications.some(({ text }) => step.test(text));
	if (isAdvised(/MaxPartitionsPerPoStMessage = 1/)) caller.batchSize = 1;
	if (caller instanceof WorkerProver)
		for (const { text } of caller.world.notifications) caller.resetJobsAsAdvised(text);
	if (isAdvised(/restart of damocles-manager|only its restart/)) await caller.restart();
}

/** The pairs of the miner's stores that have no sector in common. */
function movesOf({ machines }: Layout, miner: number): string[] {
	const stores = machines
		.flatMap(({ disks = {} }) => Object.entries(disks))
		.flatMap(([path, all]) => (all[miner]?.length ? { path, sectors: new Set(all[miner]) } : []));
	return stores.flatMap((from) =>
		stores.filter((to) => to.sectors.isDisjointFrom(from.sectors)).map((to) => `${from.path} ${to.path}`),
	);
}

const TRAITS: Partial<FaultKind> = {
	codes: ['miner-software-down', 'adapter-disconnected', 'requests-missing', 'deadline-at-risk'],
};

export const CALLER_FAULTS: FaultKinds = sharing(TRAITS, {
	'caller-killed': onCaller((caller) => {
		caller.kill();
		return () => caller.start();
	}),
	'caller-daemon-killed': needing(
		hasRecord,
		onCaller(({ daemon: { host } }) => {
			host.kill();
			return () => host.start();
		}),
	),
	'caller-daemon-stalled': needing(
		hasRecord,
		onCaller(({ daemon }) => daemon.host.stall()),
	),
	'curio-database-stopped': needing(
		hasRecord,
		onCaller((curio: Curio) => set(curio.database, 'isRunning', false), 'curio'),
	),
	'curio-window-post-off': needing(
		hasRecord,
		onCaller(({ machines }: Curio) => allOf(machines.map((one) => set(one, 'enablesWindowPost', false))), 'curio'),
	),
	// A machine of Curio, or a lotus-worker.
	'caller-part-killed': {
		needsParts: true,
		places: (layout) => (hasRecord(layout) && attached(layout).length > 0 ? neededParts(layout) : []),
		inject: ({ callers }, name) => allOf(callers.map((caller) => killPart(caller, name))),
	},
	'caller-idle': inDeadline((caller) => set(caller, 'isIdle', true)),
	'caller-sends-nothing': inDeadline((caller) => set(caller, 'isMute', true)),
	'caller-wallet-locked': inDeadline(({ daemon }) => set(daemon, 'isLocked', true)),
	// The setting is left from a take-over. Only a node on the program's own machine can read it.
	'caller-proving-off': {
		places: (layout) =>
			layout.caller !== 'curio' && layout.machines.some((one) => one.hasRecord || (one.hasAdapter && one.disks))
				? followed(layout).map(({ id }) => `f0${id} caller`)
				: [],
		async inject(world, miner) {
			const turn = (isOn: boolean) => setProving(callerOf(world, miner), minerOf(miner), isOn);
			await turn(false);
			return () => turn(true);
		},
	},
	'caller-loses-partition': inDeadline(
		(caller) => allOf([set(caller, 'lostPartition', 1), () => restartAsAdvised(caller)]),
		({ partitionSectors }) => partitionSectors !== undefined,
	),
	'caller-skips-sectors': {
		...inDeadline((caller) =>
			set(
				caller,
				'skipped',
				caller.miners.map((miner) => sectorsOf(miner)[0]),
			),
		),
		showsAsLoss: true,
		codes: ['sectors-at-risk'],
	},
	// Its limit does not pay the base fee. Nor does the higher limit with which Curio replaces a stuck message.
	'caller-underpays': {
		...inDeadline(async (caller) => {
			const setBaseFee = (fee: number) => caller.world.chain.call('Devnet.SetBaseFee', `${fee}`);
			await setBaseFee(caller.world.layout.caller === 'curio' ? 1e10 : 1e9);
			return allOf([set(caller, 'maxFee', 10n ** 16n), () => setBaseFee(100)]);
		}),
		codes: ['deadline-at-risk', 'sender-refused', 'low-fee-limit'],
	},
	'caller-firewall': needing(
		hasAdapter,
		onCaller((caller) => caller.world.firewall(caller, caller.adapter), 'lotus', 'curio', 'damocles'),
	),
	'caller-wallet-empty': {
		codes: ['sender-refused'],
		places: (layout) => followed(layout).map(addressOf),
		async inject(world, address) {
			const { chain } = world;
			const miner = minerOf(address);
			return allOf([await empty(world, chain.workerOf(miner)), await empty(world, chain.senderOf(miner))]);
		},
	},
	// The address can pay for a proof, but not Curio's fee limit.
	'curio-control-low': {
		codes: ['sender-refused'],
		places: (layout) => (layout.caller === 'curio' ? followed(layout).map(addressOf) : []),
		async inject({ chain }, miner) {
			const fund = (amount: bigint) => chain.call('Devnet.SetBalance', chain.senderOf(minerOf(miner)), `${amount}`);
			await fund(2n * FIL);
			return () => fund(100n * FIL);
		},
	},
	// The operator empties one store into another with `mv`.
	'lotus-sectors-moved': {
		codes: ['sectors-at-risk', 'sectors-faulty'],
		strikesAtChallenge: true,
		isSilentIfCovered: true,
		places: (layout) =>
			(layout.caller === 'lotus' && hasAdapter(layout) ? followed(layout) : []).flatMap(({ id }) =>
				movesOf(layout, id).map((paths) => `f0${id} ${paths} caller`),
			),
		inject(world, miner, source, target) {
			const all = world.machines.flatMap(({ disks }) => disks);
			const [from, to] = [source, target].map((path) => all.find((disk) => disk.path === path));
			const sectors = from.sectors(minerOf(miner));
			to.write(minerOf(miner), sectors);
			from.delete(minerOf(miner), sectors);
			return () => (callerOf(world, miner) as LotusMiner).redeclare([from, to]);
		},
	},
	// After a restore, lotus-miner starts without one of its paths.
	'lotus-store-unlisted': {
		codes: ['sectors-at-risk', 'sectors-faulty'],
		strikesAtChallenge: true,
		isSilentIfCovered: true,
		places: (layout) =>
			(layout.caller === 'lotus' && hasAdapter(layout) ? followed(layout) : []).flatMap(({ id }) =>
				layout.machines
					.flatMap(({ disks = {} }) => Object.entries(disks))
					.flatMap(([path, sectors]) => (sectors[id]?.length ? `f0${id} ${path} caller` : [])),
			),
		inject(world, miner, path) {
			const caller = callerOf(world, miner) as LotusMiner;
			const restart = (change: () => unknown): void => {
				change();
				caller.writeRepo();
				caller.server.restart();
			};
			restart(() => caller.unlisted.add(path));
			return () => restart(() => caller.unlisted.delete(path));
		},
	},
	'lotus-token-changed': needing(
		hasAdapter,
		onCaller((caller) => {
			const { server } = caller as LotusMiner;
			server.restart();
			return set(server, 'token', `${server.token}new`);
		}, 'lotus'),
	),
});
