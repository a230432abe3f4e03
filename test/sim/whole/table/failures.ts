/** The single failures. One that ends does so by a timer, while the cell goes on watching the chain. */
import { RECORDED_CURVES } from '../../../support/progress-curves.ts';
import { Random } from '../../common/random.ts';
import type { FullNodeHost } from '../chain.ts';
import { ProcessClock } from '../fakes/time.ts';
import type { Machine } from '../machine.ts';
import type { World } from '../world.ts';

/** What fails. site.ts gives a prover, a storage node and a submitter a machine of their own, with that name. */
export type Part = 'prover' | 'storage' | 'submitter' | 'adapter' | 'store' | 'full-node';

export interface Failure {
	readonly part?: Part;
	/** Only the lists in cells.ts have it. */
	readonly isNotDrawn?: boolean;
	/** An attached mesh ends its last proof at most so many epochs later. Unset if it may have to give the deadline up. */
	readonly delayEpochs?: (load: { proofEpochs: number; provingEpochs: number }) => number;
	/** A cell has one of these. */
	readonly variants?: readonly string[];
	readonly strike: (world: World, variant: string) => unknown;
}

const MINUTE_MS = 60_000;
const RESTART_MS = MINUTE_MS;
const PAUSE_MS = 5 * MINUTE_MS;
/** How long a full node denies what no proof can do without. */
const OUTAGE_MS = 2 * MINUTE_MS;
/** A full node that flaps hangs for this long in each period. */
const FLAP = { hangMs: 35_000, periodMs: 4 * MINUTE_MS };
const CALLS_PER_SECOND = 2;

/** A needed method fails for `OUTAGE_MS`, and an optional one for good. */
const NEEDED_METHODS = ['StateMinerSectors', 'MpoolPending', 'MpoolPush'];
const OPTIONAL_METHODS = ['ChainGetMessagesInTipset', 'GasEstimateMessageGas', 'StateSearchMsg'];

const after = (world: World, ms: number, run: () => unknown) => new ProcessClock(world.time).after(ms, run);

function nodeFailures(part: Part, variants?: readonly string[]): Record<string, Failure> {
	const striking = (strike: (machine: Machine, world: World) => unknown): Failure => ({
		part,
		variants,
		strike: (world) => strike(world.machine(part === 'adapter' ? 'main' : part), world),
	});
	return {
		[`${part}-dies`]: striking((machine) => machine.kill()),
		[`${part}-restarts`]: {
			...striking((machine, world) => {
				machine.kill();
				after(world, RESTART_MS, () => machine.boot());
			}),
			// It loses its running proof, and is back at work within four epochs.
			...(part === 'prover' && { delayEpochs: ({ proofEpochs }) => proofEpochs + 4 }),
		},
		[`${part}-pauses`]: striking((machine, world) => after(world, PAUSE_MS, machine.freeze())),
	};
}

/** The running proof slows down too. */
function slowDown(world: World, factor: number, forMs = Infinity): void {
	const { hardware } = world.machine('prover');
	const { proveMs } = hardware;
	hardware.proveMs *= factor;
	if (forMs < Infinity) after(world, forMs, () => Object.assign(hardware, { proveMs }));
}

type Reply = (node: FullNodeHost, serve: () => Promise<object>) => Promise<object> | object;

const refusal = (status: number, retryAfter?: string) => ({
	status,
	headers: retryAfter ? { 'retry-after': retryAfter } : {},
	body: 'refused',
});
const RPC_ERROR = { status: 200, body: '{"jsonrpc":"2.0","id":1,"error":{"code":1,"message":"failed to load state"}}' };

/** Our first full node gives this reply to the calls of one method, or of all. */
function intercept(world: World, reply: Reply, forMs = Infinity, method?: string): void {
	const [node] = world.chain.fullNodes;
	const endMs = world.time.now + forMs;
	node.around = async (name, serve) =>
		world.time.now < endMs && name === (method ?? name) ? reply(node, serve) : serve();
}

function methodFailure(reply: Reply): Failure {
	return {
		part: 'full-node',
		variants: [...OPTIONAL_METHODS, ...NEEDED_METHODS],
		strike: (world, method) => intercept(world, reply, NEEDED_METHODS.includes(method) ? OUTAGE_MS : Infinity, method),
	};
}

function limitRate(world: World, refused: object): void {
	const servedMs: number[] = [];
	intercept(world, (_, serve) => {
		if (servedMs.at(-CALLS_PER_SECOND) > world.time.now - 1_000) return refused;
		servedMs.push(world.time.now);
		return serve();
	});
}

/** A failure whose variants each strike in their own way. */
function oneOf(part: Part, strikes: Record<string, (world: World) => unknown>): Failure {
	return { part, variants: Object.keys(strikes), strike: (world, variant) => strikes[variant](world) };
}

/** The share of each partition that the failing disk has: one sector in 100, or every second one. */
const SHARES = ['few-sectors', 'many-sectors'];

function storeDenied(forMs = Infinity): Failure {
	const strike = (world: World): void => {
		const disk = Object.assign(world.machine('main').disks[1], { outage: 'denied' });
		if (forMs < Infinity) after(world, forMs, () => Object.assign(disk, { outage: undefined }));
	};
	return { part: 'store', variants: SHARES, strike };
}

export const FAILURES: Readonly<Record<string, Failure>> = {
	// Its variant is the curve that the provers' reports follow.
	'nothing-fails': {
		isNotDrawn: true,
		variants: Object.keys(RECORDED_CURVES),
		delayEpochs: () => 0,
		strike: () => undefined,
	},
	...nodeFailures('prover'),
	'prover-slows-a-little': {
		part: 'prover',
		delayEpochs: ({ provingEpochs }) => 0.1 * provingEpochs,
		strike: (world) => slowDown(world, 1.1),
	},
	'prover-slows-a-lot': oneOf('prover', {
		'half-speed': (world) => slowDown(world, 2),
		'fifth-speed': (world) => slowDown(world, 5),
		'for-5-minutes': (world) => slowDown(world, 5, 5 * MINUTE_MS),
		'for-25-minutes': (world) => slowDown(world, 2.6, 25 * MINUTE_MS),
	}),
	...nodeFailures('storage', SHARES),
	'store-is-denied': storeDenied(),
	// From just before the challenge, one returns shortly before the opening, and the other after it.
	'store-returns': { ...storeDenied(9.5 * MINUTE_MS), isNotDrawn: true },
	'store-returns-late': { ...storeDenied(16 * MINUTE_MS), isNotDrawn: true },
	...nodeFailures('submitter', ['second-submitter', 'sole-submitter']),
	...nodeFailures('adapter'),
	'full-node-refuses-all': oneOf('full-node', {
		restart({ chain: { fullNodes }, time }) {
			fullNodes[0].kill();
			new ProcessClock(time).after(OUTAGE_MS, () => fullNodes[0].start());
		},
		'http-502': (world) => intercept(world, () => refusal(502), OUTAGE_MS),
	}),
	'full-node-hangs-all': oneOf('full-node', {
		once(world) {
			const endMs = world.time.now + OUTAGE_MS;
			intercept(world, ({ clock }, serve) => clock.sleep(endMs - clock.now()).then(serve), OUTAGE_MS);
		},
		flapping(world) {
			const startMs = world.time.now;
			const leftMs = (): number => FLAP.hangMs - ((world.time.now - startMs) % FLAP.periodMs);
			intercept(world, ({ clock }, serve) => (leftMs() > 0 ? clock.sleep(leftMs()).then(serve) : serve()));
		},
	}),
	'full-node-limits-all': oneOf('full-node', {
		'rate-429': (world) => limitRate(world, refusal(429, '1')),
		'rate-503': (world) => limitRate(world, refusal(503)),
		'random-429'(world) {
			const random = Random.of(world.seed, 'refusals');
			intercept(world, (_, serve) => (random.chance(200) ? refusal(429, '60') : serve()));
		},
	}),
	'full-node-refuses-one': methodFailure(() => RPC_ERROR),
	'full-node-hangs-one': methodFailure(({ clock }) => clock.sleep(60 * MINUTE_MS).then(() => RPC_ERROR)),
	'full-node-limits-one': methodFailure(() => refusal(429)),
};
