/** Drives one deadline from the challenge to the disputes. Epochs in which nothing happens are skipped. */
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { median } from '../../../src/cli/demo/summary.ts';
import { limits } from '../../../src/domain/limits.ts';
import { COMPUTE_STEPS, type StepMs } from '../../../src/node/operations/control/api.ts';
import { holdFile, STANDBY_EPOCHS } from '../../support/fleet.ts';
import type { Mesh } from './mesh.ts';
import {
	CHAIN_NODE,
	DEADLINE,
	dueMiners,
	dueSectorsOn,
	EPOCH_MS,
	type Epochs,
	FIRST_PERIOD,
	proverNames,
	STORAGE_NODES,
	VICTIM,
} from './plan.ts';
import { note } from './report.ts';
import { sum, usageOf } from './usage.ts';

const PRINTED_EVENTS = ['claim', 'takeover', 'hedge', 'release', 'skip', 'prove', 'progress', 'sign', 'alarm'];
const PROGRESS_MS = 60_000;
/** Submission phases and waiting reasons that end without a new epoch. */
const SUBMITTER_BUSY = ['preparing', 'signing', 'no-result', 'ready', 'being-checked', 'old-view'];

/** Resolves when every partition has a verified proof. */
export async function proveDeadline(mesh: Mesh) {
	const { cluster, options } = mesh;
	const { challenge, close } = FIRST_PERIOD;
	const provers = proverNames(options);
	// A single partition may be a real SNARK, which should have the machine to itself.
	const exclusive = options.partitions === 1 && !options.loseDisk;
	const counts = watchEvents(mesh);
	if (options.fleet) await Promise.all(provers.map((name) => writeFile(holdFile(cluster.folder, name), '')));
	else if (!exclusive) await mesh.start(provers);
	await mesh.untilConnected();
	await mesh.sample();
	note(`Epoch ${challenge}: the challenge is known.`);
	const startMs = performance.now();
	await mesh.skipTo(challenge);
	await cluster.chain.call('Devnet.Resume');
	if (exclusive) {
		// A prover benchmarks itself until its first job is ready, so start it as late as possible.
		await untilPrefetched(mesh);
		await mesh.start(provers);
	}
	const killedAtSectors = options.loseDisk || options.fleet ? null : await killMidway(mesh);
	const killedProver = options.fleet ? await killProver(mesh, counts.proving) : null;
	const isReduced = options.partitionSectors < options.shape.partitionSectors;
	if (options.loseDisk && isReduced) await skipToLatestStart(mesh, counts.incomplete);
	let noteAtMs = 0;
	const failure = await mesh.until(
		'the proofs',
		async () => {
			const rows = await proverClaims(mesh);
			const proven = rows.filter(({ result }) => result !== null).length;
			if (proven === options.partitions * proversOf(mesh).length) return null;
			if (counts.failed >= options.partitions) return 'Proving failed. See the logs of the provers.';
			if (exclusive && rows.some(({ phase }) => phase === 'prove')) await mesh.end(STORAGE_NODES, 'stop');
			if (performance.now() >= noteAtMs) {
				noteAtMs = performance.now() + PROGRESS_MS;
				const { cpuSeconds, peakRssMb } = await proverUsage(mesh);
				note(`Provers: ${cpuSeconds} CPU s, peak RSS ${peakRssMb} MB. ${exclusive ? counts.progress : ''}`);
			}
			return false;
		},
		// The exit of another node must not cancel a running proof. The next stage reports it.
		{
			pollMs: 2_000,
			timeoutMs: (close - challenge) * EPOCH_MS,
			needed: exclusive ? provers : mesh.running,
		},
	);
	if (failure !== null) throw new Error(failure);
	const challengeToProofs = Math.round(performance.now() - startMs);
	await mesh.sample();
	const { cpuSeconds, peakRssMb } = await proverUsage(mesh);
	note(`All proofs are verified. Provers: ${cpuSeconds} CPU s, peak RSS ${peakRssMb} MB.`);
	const steps = await mesh.until('the step times', () => medianSteps(mesh));
	return {
		killedAtSectors,
		killedProver,
		proofsStarted: counts.started,
		proverCpuSeconds: cpuSeconds,
		stageMs: { ...steps, challengeToProofs },
	};
}

/** Mines until every message is confirmed or the deadline ends, then saves the messages with their proofs. */
export async function submitProofs(mesh: Mesh, { open, close }: Epochs) {
	const { chain, folder } = mesh.cluster;
	const messageOf = (cid: unknown) => chain.call('Filecoin.ChainGetMessage', [{ '/': cid }]);
	const isKnown = (cid: string) => messageOf(cid).then(Boolean, () => false);
	const landed = await mesh.until('the messages to land', async () => {
		await chain.call('Devnet.Pause');
		await mesh.skipTo(open + limits.submitDelayEpochs);
		const { epoch, claims } = await mesh.cluster.node(CHAIN_NODE).claims();
		const done = claims.filter(({ phase }) => phase === 'done');
		if (done.length === mesh.options.partitions || epoch >= close - 1) {
			return claims.filter(({ submission }) => typeof submission?.includedAt === 'number');
		}
		const states = claims.flatMap(({ submission }) => [submission?.phase, submission?.reason]);
		if (SUBMITTER_BUSY.some((state) => states.includes(state))) return false;
		// The submitter learns that a push succeeded only at the next head, so ask the full node.
		for (const { submission } of claims) if (submission?.cid && !(await isKnown(submission.cid))) return false;
		// A proof with many skips is held back until shortly before the close.
		if (states.includes('doubtful-skips')) await mesh.skipTo(close - limits.skipHoldEpochs);
		// Standby miners send only after the others are done.
		const waiting = claims.filter(({ submission }) => submission?.reason === 'standby');
		if (waiting.length > 0 && done.length + waiting.length === claims.length) await mesh.skipTo(close - STANDBY_EPOCHS);
		// The chain stays at most one epoch ahead of the submitter.
		await mesh.skipTo(epoch + 1);
		return false;
	});
	const messages = await mesh.until('the landed messages', () =>
		Promise.all(landed.map(({ submission }) => messageOf(submission?.cid))),
	);
	await writeFile(join(folder, `messages-${open}.json`), JSON.stringify(messages, null, '\t'));
	note(`SubmitWindowedPoSt messages on the chain: ${messages.length}.`);
}

/** Closes the deadline and disputes every proof. All figures come from the chain. */
export async function disputeProofs(mesh: Mesh, oldFaults = 0) {
	const { chain, chainProcess } = mesh.cluster;
	// The sectors of the next deadline cannot be proven, so the nodes stop before its challenge.
	if (!mesh.options.loseDisk) await mesh.end(mesh.running, 'stop');
	await closeDeadline(mesh, FIRST_PERIOD);
	let faults = 0;
	let made = 0;
	for (const miner of dueMiners(mesh.options)) {
		faults += (await mesh.until('the faults', () => chain.faults(miner))).size;
		made += (await mesh.until('the mpool', () => chain.pushDisputes(miner, DEADLINE))).length;
	}
	const stats = await mesh.until('the disputes', async () => {
		await chain.call('Devnet.Mine', [1, 0]);
		const report = await chain.stats();
		return sum(Object.values(report.disputes)) >= made && report;
	});
	const { acceptedPartitions, missedPartitions: missed, paidTwice } = stats;
	const disputes = { made, ...stats.disputes };
	await mesh.peaks.readMemory(chainProcess);
	const { partitionSectors } = mesh.options;
	const skipped = faults - oldFaults - missed * partitionSectors;
	return { provenSectors: acceptedPartitions * partitionSectors - skipped, skipped, missed, paidTwice, disputes };
}

export async function closeDeadline(mesh: Mesh, { close }: Epochs) {
	// The API reports a tipset's parent state, so a close during null rounds shows one tipset later.
	for (const epoch of [close, close + 1]) await mesh.until('the close', () => mesh.skipTo(epoch));
}

/**
 * Provers wait some epochs for an unmounted disk before they prove the rest (docs/development/protocol.md). A reduced run skips to the
 * latest start instead, once everything else has been fetched.
 */
async function skipToLatestStart(mesh: Mesh, incomplete: ReadonlySet<string>) {
	const { partitions } = mesh.options;
	const provers = proversOf(mesh);
	const proofMs = await mesh.until('the provers to lack only the lost sectors', async () => {
		if (incomplete.size < partitions) return false;
		const reports = await Promise.all(provers.map((node) => node.status()));
		const estimates = reports.flatMap(({ proofTimes }) => proofTimes[0]?.whole.p99Ms ?? []);
		return estimates.length === provers.length && Math.min(...estimates);
	});
	const provingEpochs = Math.floor((proofMs * Math.ceil(partitions / provers.length)) / EPOCH_MS);
	const latestStart = FIRST_PERIOD.close - limits.marginEpochs - provingEpochs;
	note(`Epoch ${latestStart}: the latest start, ${FIRST_PERIOD.close - latestStart} epochs before the close.`);
	await mesh.until('the latest start', () => mesh.skipTo(latestStart));
}

function watchEvents({ cluster }: Mesh) {
	const counts = { started: 0, failed: 0, progress: '', incomplete: new Set<string>(), proving: new Set<string>() };
	const alarms = new Set<string>();
	for (const node of cluster.nodes.values()) {
		node.onEvent(({ type, facts: { work, ...facts } }) => {
			if (type === 'progress') counts.progress = `Phase ${facts['phase']}, ${Number(facts['permille']) / 10} %.`;
			if (type === 'prove') {
				counts.started++;
				counts.proving.add(node.name);
			}
			if (type === 'release' && facts['reason'] === 'incomplete') counts.incomplete.add(String(work));
			// A failed fetch before the first proof is cheap to retry.
			const failed = type === 'release' && ['failed', 'unverified'].includes(String(facts['reason']));
			if (failed && counts.started > 0) counts.failed++;
			if (!PRINTED_EVENTS.includes(type) || (type === 'progress' && facts['state'] !== 'start')) return;
			// Every node raises the alarms of the mesh.
			const alarm = `${facts['code']} ${facts['subject']}`;
			if (type === 'alarm' && alarms.has(alarm)) return;
			alarms.add(alarm);
			const details = Object.entries(facts).flatMap(([key, value]) => (value === null ? [] : `${key}=${value}`));
			note(`  ${node.name}: ${type} ${String(work ?? '').slice(0, 8)} ${details.join(' ')}`);
		});
	}
	return counts;
}

async function untilPrefetched(mesh: Mesh) {
	for (const [i, name] of STORAGE_NODES.entries()) {
		const bytes = dueSectorsOn(i, mesh.options).length * mesh.options.shape.vanillaBytes;
		const isCached = async () =>
			(await mesh.peaks.scrape(mesh.cluster.node(name)))('poster_vanilla_cache_bytes') >= bytes;
		await mesh.until(`the vanilla proofs of ${name}`, isCached, { pollMs: 10_000 });
	}
	note('The storage nodes have generated all vanilla proofs.');
}

/** Kills the victim once a third of the vanilla proofs has arrived. Returns how many had arrived when it was dead. */
async function killMidway(mesh: Mesh) {
	const due = mesh.options.partitions * mesh.options.partitionSectors;
	const fetched = async () => {
		const partitions = Map.groupBy(await proverClaims(mesh), ({ partition }) => partition);
		return sum(
			[...partitions.values()].map((rows) =>
				Math.max(...rows.map((row) => (row.result === null ? row.gathered : row.sectors))),
			),
		);
	};
	await mesh.until('the first vanilla proofs', async () => (await fetched()) >= due / 3);
	await mesh.end([VICTIM], 'kill');
	const count = await mesh.until('the provers', fetched);
	note(`Killed ${VICTIM} with ${count} of ${due} vanilla proofs fetched.`);
	return count;
}

/** Kills the first prover that starts a proof. All withhold their proofs until then, so it dies with an unfinished one. */
async function killProver(mesh: Mesh, proving: ReadonlySet<string>) {
	const victim = await mesh.until('a prover to start a proof', async () => [...proving][0] ?? false);
	await mesh.end([victim], 'kill');
	for (const name of proverNames(mesh.options)) await rm(holdFile(mesh.cluster.folder, name));
	note(`Killed ${victim} during its first proof.`);
	return victim;
}

function proversOf({ cluster, options, running }: Mesh) {
	return proverNames(options).flatMap((name) => (running.includes(name) ? [cluster.node(name)] : []));
}

async function proverClaims(mesh: Mesh) {
	const reports = await Promise.all(proversOf(mesh).map((node) => node.claims()));
	return reports.flatMap(({ claims }) => claims).filter(({ deadline }) => deadline === DEADLINE);
}

/** The CPU time is that of the workers: Merkle checks, SNARK and verification. */
async function proverUsage(mesh: Mesh) {
	const usages = await Promise.all(proversOf(mesh).map(({ process }) => usageOf(process)));
	return {
		cpuSeconds: Math.round(sum(usages.map(({ workerCpuMs }) => workerCpuMs)) / 1000),
		peakRssMb: Math.max(...usages.map(({ peakRssMb }) => peakRssMb)),
	};
}

/** The median time of each step per partition, as measured by the node that proved it. */
async function medianSteps(mesh: Mesh) {
	const reports = await Promise.all(
		proversOf(mesh).map((node) => node.get<{ times: Record<string, StepMs> }>('/times')),
	);
	const proofs = reports.flatMap(({ times }) => Object.values(times)).filter(({ prove }) => prove !== undefined);
	return Object.fromEntries(COMPUTE_STEPS.map((step) => [step, median(proofs.flatMap((times) => times[step] ?? []))]));
}
