/** Checks a run against the chain state, the nodes' events and the observed gossip. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { DevnetClient } from '../../../src/cli/demo/devnet-client.ts';
import type { AlarmCode } from '../../../src/core/api.ts';
import type { PartitionStatistics } from '../../../src/devnet/statistics.ts';
import { actorId, deadlineIndex } from '../../../src/domain/ids.ts';
import { limits } from '../../../src/domain/limits.ts';
import type { ClaimRow } from '../../../src/node/operations/control/api.ts';
import type { Fault } from './faults.ts';
import type { ChaosMesh, NodeShape } from './mesh.ts';
import type { Observer } from './observer.ts';
import { excuse, type Needs } from './oracle.ts';
import type { ChaosPlan, PlannedItem } from './plan.ts';

export interface Judgement {
	readonly items: number;
	/** Partition names. */
	readonly missed: readonly string[];
	readonly excusedBy: Readonly<Record<string, number>>;
	readonly paidTwice: number;
	readonly violations: readonly string[];
}

export interface Evidence {
	readonly mesh: ChaosMesh;
	readonly plan: ChaosPlan;
	readonly faults: readonly Fault[];
	readonly observer: Observer;
	readonly needs: Needs;
	/** Converts an epoch to wall-clock milliseconds. */
	readonly wallOf: (epoch: number) => number;
	/** All partitions that the nodes reported during the run. */
	readonly rows: readonly ClaimRow[];
}

/** All nodes are honest in a chaos run, so these alarms indicate a bug. */
const BUG_ALARMS: readonly AlarmCode[] = ['bad-result', 'bad-submission', 'announcement-differs'];

/** Stop the nodes first: this fast-forwards the chain to settle the disputes. */
export async function judge(evidence: Evidence): Promise<Judgement> {
	const { mesh, plan } = evidence;
	const { partitions } = await mesh.cluster.chain.stats();
	const byName = new Map(partitions.map((row) => [nameOf(row.miner, row), row]));
	const rows = plan.items.map((item) => ({ item, row: byName.get(nameOf(`f0${item.miner}`, item)) }));
	const excusedBy: Record<string, number> = {};
	const missed: string[] = [];
	for (const { item, row } of rows) {
		if (row !== undefined && row.accepted > 0 && !row.missed) continue;
		const why = excuseOf(item, evidence, mesh.shape);
		if (why === undefined) missed.push(nameOf(`f0${item.miner}`, item));
		else excusedBy[why] = (excusedBy[why] ?? 0) + 1;
	}
	const paid = await paidTwice(rows, evidence);
	return {
		items: plan.items.length,
		missed,
		excusedBy,
		paidTwice: paid.all,
		violations: [
			...paid.violations,
			...reuses(evidence),
			...alarms(evidence),
			...deaths(mesh),
			...(await disputes(evidence)),
		],
	};
}

function nameOf(miner: string, { deadline, partition }: { deadline: number; partition: number }): string {
	return `${miner}/${deadline}/${partition}`;
}

function excuseOf(
	{ challenge, open, close }: PlannedItem,
	{ wallOf, needs, faults, plan }: Evidence,
	shape: readonly NodeShape[],
): string | undefined {
	const window = {
		challengeMs: wallOf(challenge + 1),
		openMs: wallOf(open),
		closeMs: wallOf(close),
		epochMs: plan.epochMs,
	};
	return excuse(window, needs, faults, shape);
}

/** A duplicate message is allowed only in the last epochs before the close. */
async function paidTwice(
	rows: readonly { readonly item: PlannedItem; readonly row: PartitionStatistics | undefined }[],
	{ mesh, rows: known }: Evidence,
): Promise<{ readonly all: number; readonly violations: readonly string[] }> {
	const violations: string[] = [];
	let all = 0;
	for (const { item, row } of rows) {
		if (row === undefined || row.messages < 2) continue;
		all += row.messages - 1;
		const name = nameOf(`f0${item.miner}`, item);
		const work = known.find((claim) => nameOf(claim.miner, claim) === name)?.work;
		const heights = await landed(mesh, work);
		const late = heights.filter((height) => height >= item.close - limits.lastEpochs);
		const told = `${name} was paid for ${row.messages} times, at heights ${heights.join(', ')}`;
		if (heights.length - late.length > 1 || heights.length < row.messages) violations.push(told);
	}
	return { all, violations };
}

/** Returns the heights at which a partition's messages landed. */
async function landed(mesh: ChaosMesh, work: string | undefined): Promise<readonly number[]> {
	const pushed = mesh.events.filter(({ type, facts }) => type === 'push' && facts['work'] === work);
	const heights: number[] = [];
	for (const cid of new Set(pushed.map(({ facts }) => facts['cid']))) {
		const params = [null, { '/': cid }, -1, true];
		const found = await mesh.cluster.chain.call<{ Height: number } | null>('Filecoin.StateSearchMsg', params);
		if (found !== null) heights.push(found.Height);
	}
	return heights.sort((a, b) => a - b);
}

/** Reports reused sequence numbers. They are expected of a node whose key was cloned. */
function reuses({ observer, mesh, faults }: Evidence): readonly string[] {
	const cloned = faults.filter(({ kind }) => kind === 'clone').flatMap(({ victims }) => victims);
	return observer.reuses.flatMap(({ from, incarnation, sequence }) => {
		const name = [...mesh.cluster.nodes.values()].find(({ home }) => home.identity.id === from)?.name ?? from;
		return cloned.includes(name) ? [] : [`${name} reused incarnation ${incarnation}, sequence ${sequence}`];
	});
}

function alarms({ mesh }: Evidence): readonly string[] {
	return mesh.events.flatMap(({ type, node, facts }) => {
		const code = String(facts['code']);
		return type === 'alarm' && BUG_ALARMS.includes(code as AlarmCode)
			? [`${node} raised ${code} about ${facts['subject']}`]
			: [];
	});
}

function deaths(mesh: ChaosMesh): readonly string[] {
	return [...mesh.cluster.nodes.values()].flatMap(({ name, died }) => (died === undefined ? [] : [`${name}: ${died}`]));
}

/** Disputes every proof, which makes the chain verify it. */
async function disputes({ mesh, plan }: Evidence): Promise<readonly string[]> {
	const { chain } = mesh.cluster;
	const hurry = new AbortController();
	const mining = mineUntil(chain, hurry.signal);
	const bad: string[] = [];
	try {
		for (const [miner, deadline] of deadlinesOf(plan)) {
			const { made, survived } = await chain.disputeAll(actorId(miner), deadlineIndex(deadline));
			if (survived < made) bad.push(`${made - survived} of ${made} proofs of f0${miner}/${deadline} do not verify`);
		}
	} finally {
		hurry.abort();
		await mining;
	}
	return bad;
}

const MINE_PAUSE_MS = 50;

/** Mines quickly so that messages land without waiting for the ticker. */
async function mineUntil(chain: DevnetClient, signal: AbortSignal): Promise<void> {
	await chain.call('Devnet.Pause');
	while (!signal.aborted) {
		await chain.call('Devnet.Mine', [1, 0]);
		await sleep(MINE_PAUSE_MS);
	}
}

function deadlinesOf({ items }: ChaosPlan): readonly (readonly [number, number])[] {
	const all = new Map(items.map(({ miner, deadline }) => [`${miner}/${deadline}`, [miner, deadline] as const]));
	return [...all.values()];
}
