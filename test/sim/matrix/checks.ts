/** What each member's checks find in a damaged mesh, and how soon. The alarms have the facts that their raisers give them. */
import { limits } from '../../../src/domain/limits.ts';
import { withDerivedAlarms } from '../../../src/node/monitoring/alerts/derived.ts';
import { pathAlarms } from '../../../src/node/proving/storage/path-alarms.ts';
import { alarm } from '../../support/alert-mesh.ts';
import { Damage, SLOT } from './faults.ts';
import { adaptersOf, address, type Mesh, MINERS, pathOf, senderOf } from './meshes.ts';

export const EPOCH_MS = 30_000;
export const SECTORS = 100;
export const idOf = (name: string): string => `12D3KooW${name}`;

/** A step fails at its next round, half of `interval_epochs` away on average, and is then retried for its patience. */
const PATIENCE_MS = limits.rehearsalPatienceEpochs * EPOCH_MS;
const ROUND_MS = 3 * EPOCH_MS + PATIENCE_MS;
const SOON_MS = 10_000;

export interface Check {
	readonly node: string;
	/** Set for a step of the rehearsal. */
	readonly step?: { readonly step: string; readonly target: string; readonly miners: readonly number[] };
	readonly delayMs: number;
	/** The alarms. `later` decides nothing, and `dropped` means that the node no longer owes the step. */
	find(damage: Damage): readonly ReturnType<typeof alarm>[] | 'later' | 'dropped';
}

const when = (condition: boolean, ...alarms) => (condition ? alarms : []);
const facts = (reason: string, more = {}) => ({ reason, advice: 'Repair it.', ...more });

export function checksOf(mesh: Mesh): Check[] {
	return [
		...mesh.chains.flatMap(fullNodeChecks),
		...mesh.submitters.flatMap(submitterChecks),
		...mesh.stores.flatMap((node) => storageChecks(mesh, node)),
		...mesh.provers.flatMap((node) => proverChecks(mesh, node)),
	];
}

/** `chain-stalled` comes with the health reports. It also follows a refused token, which does not count as an outage. */
function fullNodeChecks(node: string): Check[] {
	const lost = withDerivedAlarms({ self: idOf(node), isChainLost: true, items: [], alarms: [] });
	const url = `ws://lotus-of-${node}/rpc/v1`;
	const token = alarm(
		'chain-permission',
		url,
		facts(`${url} refuses the token`, { permission: 'sign', path: '/token' }),
	);
	return [
		{ node, delayMs: SOON_MS, find: (damage) => when(damage.has(node, 'outage'), ...lost) },
		{ node, delayMs: limits.tokenCheckMs, find: (damage) => when(damage.has(node, 'token'), token) },
	];
}

function submitterChecks(node: string): Check[] {
	const ofMiner = (miner: number): Check[] => {
		const [subject, sender] = [address(miner), senderOf(miner)];
		const refused = alarm(
			'sender-refused',
			subject,
			facts(`${sender} has no funds`, { miner: subject, sender, code: 'not-enough-funds' }),
		);
		const fails = alarm('submitter-fails', subject, facts(`${sender} cannot sign`, { node }));
		const isRefused = (damage) => damage.hits('sender', undefined, miner);
		const rehearse = (damage) => {
			if (damage.has(node, 'outage', 'token') || isRefused(damage)) return 'later';
			if (damage.has(node, 'wallet')) return [fails];
			// The verifier checks the trial signature.
			return damage.has(node, 'verifier') ? 'later' : [];
		};
		return [
			{
				node,
				delayMs: EPOCH_MS,
				find: (damage) => (damage.seesChain(node) ? when(isRefused(damage), refused) : 'later'),
			},
			{ node, step: { step: 'submission', target: sender, miners: [miner] }, delayMs: ROUND_MS, find: rehearse },
		];
	};
	return [...MINERS.flatMap(ofMiner), paramsStep(node, 'vk')];
}

function paramsStep(node: string, extension: string): Check {
	const path = `/params/${node}/v28-window.${extension}`;
	const missing = alarm('params-unusable', path, facts(`${path} is missing`, { node, path }));
	const verifier = alarm('rehearsal-failed', 'verifier', facts('the verify worker fails', { node }));
	const find = (damage) => (damage.has(node, 'params') ? [missing] : when(damage.has(node, 'verifier'), verifier));
	return { node, step: { step: 'params', target: 'window 32GiB', miners: MINERS }, delayMs: ROUND_MS, find };
}

function storageChecks(mesh: Mesh, node: string): Check[] {
	const scan = (damage) => {
		// A failed scan keeps the problems of the last one.
		const dead = damage.faults.findIndex((fault) => fault.kind === 'reader' && fault.node === node);
		if (dead >= 0) {
			const worker = alarm('storage-unavailable', 'worker', facts('the worker fails', { node }));
			return [worker, ...scan(new Damage(mesh, damage.faults.slice(0, dead)))];
		}
		const paths = MINERS.map((miner) => ({ path: pathOf(node, miner) }));
		const problems = paths
			.filter((_, index) => damage.hits('path', node, MINERS[index]))
			.map(({ path }) => ({ path, kind: 'unavailable', reason: `${path} is not mounted` }));
		const copiesOn = (index) => new Map([[0, Uint16Array.of(0, SECTORS - 1, index)]]);
		const scans = new Map(MINERS.map((miner, index) => [miner, { paths, problems, copies: copiesOn(index) }]));
		return [...pathAlarms(node, scans).unavailable].map(([path, found]) => alarm('storage-unavailable', path, found));
	};
	// An adapter that polls or registers also withdraws while the mesh has no slot.
	const adapters = (mesh.caller === 'curio' ? [] : adaptersOf(mesh, node)).flatMap(({ name, miners }) => {
		const more = {
			severity: mesh.caller === 'lotus' ? 'warning' : 'critical',
			...(miners && { miner: address(miners[0]) }),
		};
		const raised = (reason, code) => alarm('adapter-disconnected', name, facts(reason, { ...more, code }));
		const isRefused = (damage) => damage.hits('adapter', node, (miners ?? MINERS)[0]);
		const idleMs = mesh.caller === 'lotus' ? limits.lotusNoProverMs : 0;
		return [
			{
				node,
				delayMs: SOON_MS,
				find: (damage) => when(isRefused(damage), raised('the token is refused', 'adapter-refused')),
			},
			{
				node,
				delayMs: EPOCH_MS + idleMs,
				find: (damage) => when(damage.lacksSlots, raised('no prover is in service', 'request-no-prover')),
			},
		];
	});
	return [
		{ node, delayMs: limits.holdingsScanMs, find: scan },
		...adapters,
		...when(mesh.caller, paramsStep(node, 'vk')),
	];
}

function proverChecks({ stores }: Mesh, node: string): Check[] {
	const step = (name, target) => ({ step: name, target, miners: MINERS });
	const params = paramsStep(node, 'params');
	const path = `/spool/${node}`;
	const spool = alarm('spool-unusable', path, facts(`the disk of ${path} is full`, { node, path }));
	const outOfService = alarm('slot-out-of-service', SLOT, { code: 'native-died', reason: 'the worker cannot start' });
	const slot = alarm('rehearsal-failed', SLOT, facts(`the slot ${SLOT} cannot prove`, { node }));
	// A proof is rehearsed rarely, but at once if the files or the slot change. It checks the files first.
	const prove = (damage) => {
		const ofFiles = params.find(damage);
		return damage.has(node, 'params', 'slot') ? (ofFiles.length > 0 ? ofFiles : [slot]) : [];
	};
	const fetchFrom = (store: string): Check => {
		const cut = alarm('storage-unreachable', store, facts(`${node} cannot connect to ${store}`, { node: store }));
		const more = { node: store, severity: 'warning' };
		const silent = alarm('rehearsal-failed', `sectors of ${store}`, facts(`${store} cannot read these sectors`, more));
		const find = (damage) => {
			if (damage.has(store, 'member')) return 'dropped';
			if (damage.has(node, 'spool')) return [spool];
			return damage.hits('link', node, store) ? [cut] : when(damage.has(store, 'reader'), silent);
		};
		return { node, step: step('storage', idOf(store)), delayMs: ROUND_MS + EPOCH_MS, find };
	};
	return [
		params,
		{ node, delayMs: EPOCH_MS, find: (damage) => when(damage.has(node, 'slot'), outOfService) },
		{ node, step: step('proof', SLOT), delayMs: ROUND_MS + EPOCH_MS, find: prove },
		{ node, step: step('spool', 'spool'), delayMs: ROUND_MS, find: (damage) => when(damage.has(node, 'spool'), spool) },
		...stores.map(fetchFrom),
	];
}
