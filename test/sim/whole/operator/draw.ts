/**
 * What a seed stands for: a provider, and one task of its operator.
 *
 * A seed draws up to three machines, and up to three staggered miners with sectors in 46 deadlines. Epochs take 30 s.
 * A disk can also be mounted by a second machine, or read through lotus-miner. The miner software and its full node
 * often run on a member's machine. In the task `guides`, that software has several machines. Either it proves much
 * faster than the mesh, and so lands its skips, or the mesh is fast enough to send first.
 *
 * The world is irregular:
 * - A seed draws the slowest ordinary proof, of 5 to 15 minutes. Each proof takes from two thirds of that time to all
 *   of it. The first after a restart takes two minutes more.
 * - The nodes start with a day of history in their stores. One proof of each slot, and one deadline of the miner
 *   software, took twice the slowest ordinary time. Some meshes have not yet timed that software, whose proof time is
 *   then constant.
 * - A machine with a full node boots in stages. The full node starts at its old head and syncs, and the miner software
 *   follows. Our node starts first or last.
 */
import { MODES } from '../../../../src/domain/modes/mode.ts';
import { ROLES } from '../../../../src/domain/roster.ts';
import { Random } from '../../common/random.ts';
import { type CallerKind, type Layout, type MachineLayout, type MinerLayout, range, sectorsOf } from '../layout.ts';
import { withSoftwareMachines } from '../software-machines.ts';

export const EPOCH_MS = 30_000;
export const DEADLINE_EPOCHS = 60;
/** The challenge of the first miner's first deadline. */
export const FIRST_CHALLENGE = 5_800;
/** The nodes start in deadline 47 or 0, too late to prove it. All others can have sectors. */
export const DEADLINES = range(46, 1);
/** A rescue repeats some requests, which must not use up its time left. */
const POLL_MS = 1_000;
const PARTITION_SECTORS = 2;
/** The epochs from a challenge until each program starts to prove, and until all of them may send. */
export const START_EPOCHS = { lotus: 1, damocles: 10, curio: 20 };
export const SEND_EPOCHS = 24;
/** A proof has landed and is confirmed this long after it was sent. */
const CONFIRM_EPOCHS = 8;
/** The nodes have found each other and checked their sectors after this time. */
export const WARM_UP_EPOCHS = 10;

/** `attached` is watch mode, with miner software that has the mesh make its proofs. */
const SETUPS = ['active', 'watch', 'standby', 'attached', 'shadow'] as const;
type Setup = (typeof SETUPS)[number];

const PROGRAMS = ['lotus', 'curio', 'damocles', 'lotus', 'curio', 'lotus', 'curio'] as const;

/** The seeds take the tasks, setups and programs in turn. Their counts have no common factor, so all combinations occur. */
export const TASKS = ['reboot', 'repair', 'restart', 'rescue', 'edit', 'reboot', 'repair', 'plan', 'guides'] as const;
export type Task = (typeof TASKS)[number];

const SETUPS_OF: Partial<Record<Task, readonly Setup[]>> = {
	rescue: ['watch', 'shadow'],
	plan: ['active', 'attached'],
	// The operator begins without a prover in shadow mode, but the miner already has its sender.
	guides: ['standby'],
};

export interface Case {
	readonly seed: number;
	readonly task: Task;
	readonly setup: Setup;
	readonly layout: Layout;
	/** The epoch in which the task begins. */
	readonly begin: number;
	/** The nodes remember a day of the miner software's own proofs. */
	readonly hasLandings: boolean;
	/** What the operator takes down, or what fails: a member's name, `software`, `full-node` or `disk`. */
	readonly part: string | undefined;
	/** The command lines of the task `edit`. */
	readonly edits: readonly string[];
	/** In the task `guides`, standby has `--before-close 59`. */
	readonly sendsFirst: boolean;
}

export function drawCase(seed: number): Case {
	const random = Random.of(seed, 'operator');
	const task = TASKS[(seed - 1) % TASKS.length];
	const setups = SETUPS_OF[task] ?? SETUPS;
	const setup = setups[(seed - 1) % setups.length];
	const isGuides = task === 'guides';
	// The seeds of the task `guides` take the three programs in turn, and every second one sends first.
	const round = Math.floor(seed / TASKS.length);
	const caller = PROGRAMS[isGuides ? round % 3 : (seed - 1) % PROGRAMS.length];
	const sendsFirst = isGuides && round % 2 === 0;
	const isMeshSlower = isGuides && !sendsFirst;
	const proofEpochs = isMeshSlower ? 36 : random.between(10, sendsFirst ? 15 : 30);
	const miners = drawMiners(random, setup, task);
	const machines = drawMachines(random, { task, setup, caller, miners, proofEpochs });
	// Attached software has given its card to the mesh, so its own prover is too slow.
	const ownEpochs = setup === 'attached' ? 90 : isMeshSlower ? 3 : random.between(10, 30);
	const provesAlone = setup !== 'active' && setup !== 'attached';
	const startsEarly = task === 'edit' || isGuides;
	// A quarter of the other meshes are new to their miner software.
	const hasLandings = provesAlone && (startsEarly || random.chance(750));
	const landing = Math.max(SEND_EPOCHS, START_EPOCHS[caller] + ownEpochs) + CONFIRM_EPOCHS;
	const pastEpochs = hasLandings && !startsEarly ? landing + miners.at(-1).periodOffset : 0;
	// The mesh reads the sectors at the challenge, so some of its faults must come before that.
	const offset = task === 'plan' || isGuides ? -2 : random.between(provesAlone ? 0 : -15, 30);
	const begin = FIRST_CHALLENGE + pastEpochs + offset;
	const startEpoch = Math.min(begin, FIRST_CHALLENGE) - WARM_UP_EPOCHS;
	const layout = {
		machines,
		miners,
		caller,
		startEpoch,
		epochMs: EPOCH_MS,
		pollMs: POLL_MS,
		proveMs: ownEpochs * EPOCH_MS,
	};
	return {
		seed,
		task,
		setup,
		layout: isGuides ? withSoftwareMachines(random, layout) : layout,
		begin,
		hasLandings,
		part: random.pick(partsFor(task, setup, machines)),
		edits: task === 'edit' ? random.some(editsFor(setup, machines), 3) : [],
		sendsFirst,
	};
}

function drawMiners(random: Random, setup: Setup, task: Task): MinerLayout[] {
	const count = random.pick(task === 'guides' ? [1] : [1, 1, 2, 2, 3]);
	const stagger = random.between(5, 20);
	return range(count).map((index) => {
		const size = PARTITION_SECTORS * random.between(1, task === 'plan' ? 5 : 2);
		return {
			id: 1000 + index,
			mode: setup === 'attached' ? 'watch' : setup,
			periodOffset: index * stagger,
			partitionSectors: PARTITION_SECTORS,
			deadlines: Object.fromEntries(DEADLINES.map((deadline, at) => [deadline, range(size, at * size)])),
		};
	});
}

const partitionsOf = ({ deadlines }: MinerLayout): number => deadlines[1].length / PARTITION_SECTORS;

interface Provider extends Pick<Case, 'task' | 'setup'> {
	readonly caller: CallerKind;
	readonly miners: readonly MinerLayout[];
	readonly proofEpochs: number;
}

/**
 * `main` follows the chain, `store` has half of each partition, and `gpu` only proves. The cost of a seed grows with its
 * nodes, so only the tasks that concern a member get `store`.
 */
function drawMachines(random: Random, { task, setup, caller, miners, proofEpochs }: Provider): MachineLayout[] {
	const half = (parity: number) =>
		Object.fromEntries(miners.map((miner) => [miner.id, sectorsOf(miner).filter((sector) => sector % 2 === parity)]));
	const hasStore = ['reboot', 'repair', 'edit', 'guides'].includes(task);
	const choices = hasStore ? [['main'], ['main'], ['store'], ['main', 'store'], ['gpu']] : [['main']];
	const provers = task === 'guides' ? ['gpu'] : random.pick(choices);
	const rounds = task === 'guides' ? 1 : Math.floor(drawBusyEpochs(random, task, setup) / proofEpochs);
	const proofs = miners.reduce((sum, miner) => sum + partitionsOf(miner), 0);
	const slots = Math.ceil(proofs / rounds / provers.length);
	const followers = random.pick([['main'], ['main'], ['main', 'store']]);
	const sends = setup === 'active' || setup === 'standby';
	const host = random.pick(['main', 'main', 'store', undefined]);
	const fullNodes = random.pick([[-1], [-1], [-1, 0]]);
	const mount = { mounts: ['/mnt/store'] };
	// Of the model programs, only lotus-miner serves its sectors.
	const view = random.pick(caller === 'lotus' ? [{}, mount, { hasProxy: true }, { hasProxy: true }] : [{}, mount]);
	const [own, other] = [{ '/mnt/main': half(0) }, { '/mnt/store': half(1) }];
	const storage = hasStore ? { disks: own, ...view } : { disks: { ...own, ...other } };
	const machine = (name: string, rest: Partial<MachineLayout> = {}): MachineLayout => {
		const has = {
			chain: followers.includes(name),
			submitter: followers.includes(name) && sends,
			storage: rest.disks !== undefined,
			prover: provers.includes(name),
		};
		return {
			name,
			roles: ROLES.filter((role) => has[role]),
			slots,
			proveMs: proofEpochs * EPOCH_MS,
			fullNodes,
			hasKeyFiles: true,
			receivers: ['ops'],
			...(name === host && { runs: ['miner-software', 'full-node'] }),
			...rest,
		};
	};
	return [
		machine('main', { ...storage, hasRecord: true, hasAdapter: setup === 'attached' }),
		...(hasStore ? [machine('store', { disks: other })] : []),
		...(provers.includes('gpu') ? [machine('gpu')] : []),
	];
}

/** The slots are busy for at most this many of a deadline's 60 epochs. */
function drawBusyEpochs(random: Random, task: Task, setup: Setup): number {
	// The work may or may not fit.
	if (task === 'plan') return random.between(50, 75);
	// There is no time to prove everything twice, so a prover that stops waiting too soon loses sectors.
	if (task === 'repair' && setup === 'active') return 48;
	return 36;
}

function partsFor(task: Task, setup: Setup, machines: readonly MachineLayout[]): readonly (string | undefined)[] {
	const names = machines.map(({ name }) => name);
	switch (task) {
		case 'reboot':
			return names;
		case 'restart':
			return ['software', 'full-node'];
		case 'repair':
			return [...names.slice(1), 'disk', 'full-node', ...(setup === 'active' ? [] : ['software'])];
		case 'rescue':
			return ['software'];
		case 'edit':
			// Standby covers dead miner software, until an edit takes that away.
			return [setup === 'standby' ? 'software' : undefined];
		default:
			return [undefined];
	}
}

function editsFor(setup: Setup, machines: readonly MachineLayout[]): string[] {
	const modes = setup === 'active' || setup === 'standby' ? MODES : ['watch', 'shadow'];
	const provers = machines.filter(({ roles, slots }) => roles.includes('prover') && slots > 1);
	const withoutOneRole = ({ name, roles }: MachineLayout): string[] =>
		roles
			.filter((role) => role !== 'chain' && roles.length > 1)
			.map((role) => `roster set ${name} --roles ${roles.filter((kept) => kept !== role).join()}`);
	return [
		...provers.map(({ name }) => `roster set ${name} --slots 1`),
		...machines.flatMap(withoutOneRole),
		`roster remove ${machines.at(-1).name}`,
		...modes.filter((mode) => mode !== setup).map((mode) => `mode all ${mode}`),
	];
}

export function describeCase({ task, part, setup, layout: { machines, miners, caller, proveMs } }: Case): string {
	const describeMachine = ({ name, roles, slots, runs = [], mounts, hasProxy }: MachineLayout): string => {
		const jobs = roles.map((role) => (role === 'prover' ? `${slots} slots` : role));
		return `${name} (${[...jobs, ...runs, mounts && 'mount', hasProxy && 'proxy'].filter(Boolean).join(', ')})`;
	};
	return [
		`${task}${part ? ` of ${part}` : ''}, ${setup} with ${caller}`,
		machines.map(describeMachine).join(', '),
		`full nodes: ${machines[0].fullNodes.length}`,
		`partitions: ${miners.map((miner) => `${partitionsOf(miner)} at +${miner.periodOffset}`).join(', ')}`,
		`most epochs per ordinary proof: ${machines[0].proveMs / EPOCH_MS} in the mesh, ${proveMs / EPOCH_MS} in the miner software`,
	].join('; ');
}
