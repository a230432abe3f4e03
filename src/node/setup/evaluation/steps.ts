/** Runs the steps of `evaluate` in order, and decides which of them lack their means. */
import { minerAddress } from '../../../codec/address.ts';
import { expected, isPosterError } from '../../../domain/errors.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { parameterFiles, sectorSizeOf } from '../../../domain/parameters.ts';
import type { PoStProofType } from '../../../domain/proof.ts';
import { minerIds } from '../../../domain/roster.ts';
import { bytesText } from '../../../text/format.ts';
import { shellCommand } from '../../../text/shell.ts';
import type { CheckReport } from '../../monitoring/observations/sectors/reports.ts';
import { checkLandedProof } from './landed-proof.ts';
import { MEMORY_ADVICE, proveOnePartition } from './own-proof.ts';
import type { EvaluationParts } from './parts.ts';
import { fromError, notRun, type Outcome, type StepName, type StepResult } from './result.ts';
import { awaitListing, findSectors, readSectors } from './sectors.ts';

const NO_STORAGE = notRun(
	'this machine has no storage path',
	'Pass --storage with each directory that contains sealed/ and cache/.',
);

/** Rejects with the signal's reason. */
export async function runSteps(parts: EvaluationParts, report: (result: StepResult) => void): Promise<void> {
	const miners = minerIds(parts.roster());
	const failed = (error: unknown): Outcome => {
		parts.signal.throwIfAborted();
		return fromError('failed', expected(error));
	};
	// Miners share disks and a full node, so one runs at a time.
	const runFor = async (some: readonly ActorId[], step: StepName, run: (miner: ActorId) => Promise<Outcome>) => {
		for (const miner of some) {
			parts.signal.throwIfAborted();
			report({ step, miner: minerAddress(miner), ...(await run(miner).catch(failed)) });
		}
	};
	const reads = new Map<ActorId, CheckReport>();
	const obstacle = parts.config.storage === undefined ? NO_STORAGE : await awaitListing(parts, miners).catch(failed);
	if (obstacle === undefined) {
		await runFor(miners, 'sectors', (miner) => findSectors(parts, miner));
		await runFor(miners, 'read', (miner) => readSectors(parts, miner, (read) => reads.set(miner, read)));
	} else {
		report({ step: 'sectors', miner: null, ...obstacle });
		report({ step: 'read', miner: null, ...obstacle, status: 'not-run' });
	}
	await runFor(miners, 'landed-proof', (miner) => landedProof(parts, miner));
	const chosen = chooseMiner(parts, reads);
	if (chosen === undefined) {
		report({ step: 'own-proof', miner: null, ...notRun('no sector was read', 'Make the sectors readable first.') });
	} else await runFor([chosen[0]], 'own-proof', () => ownProof(parts, ...chosen));
}

async function landedProof(parts: EvaluationParts, miner: ActorId): Promise<Outcome> {
	const { chain, workers, downloadError } = parts;
	parts.progress(`Looking for a proof of ${minerAddress(miner)} on the chain`, 0);
	const { windowPoStProofType: type } = await chain.minerInfo(miner, (await chain.head()).key);
	if (!(await workers.verifier.keys()).some(({ proofType }) => proofType === type))
		return { ...lacksFiles(parts, type, 'verify'), details: downloadError?.message.trim().split(/\n\s*/) ?? [] };
	return checkLandedProof(chain, workers.verifier, miner).catch((error: unknown) => {
		if (!isPosterError(error, 'chain-rpc')) throw error;
		return notRun(
			`the full node cannot show a recent proof: ${error.message}`,
			"Run the command again after the miner's next proof has landed, or name another full node with --full-node.",
		);
	});
}

/** The largest miner with a readable sector. Those whose parameters this machine has come first. */
function chooseMiner(
	{ health, proofTypes }: EvaluationParts,
	reads: ReadonlyMap<ActorId, CheckReport>,
): readonly [ActorId, CheckReport] | undefined {
	const rankOf = (miner: ActorId): number => {
		const summary = health.local?.report(miner)?.summary;
		return summary !== undefined && proofTypes.includes(summary.proofType) ? summary.live : 0;
	};
	return [...reads].filter(([, { good }]) => good > 0).sort(([a], [b]) => rankOf(b) - rankOf(a))[0];
}

async function ownProof(parts: EvaluationParts, miner: ActorId, read: CheckReport): Promise<Outcome> {
	const { health, proverError, proofTypes } = parts;
	if (proverError?.code === 'prover-memory') return notRun(proverError.message, MEMORY_ADVICE);
	if (proverError !== undefined && proverError.code !== 'prover-no-params') return fromError('not-run', proverError);
	const summary = await health.refresh(miner);
	if (!proofTypes.includes(summary.proofType)) return lacksFiles(parts, summary.proofType, 'prove');
	return proveOnePartition(parts, summary, read);
}

function lacksFiles({ config: { proofs } }: EvaluationParts, type: PoStProofType, use: 'verify' | 'prove'): Outcome {
	const { params, testParameters } = proofs;
	const size = sectorSizeOf(type);
	const text = `${testParameters ?? params} has no usable ${use === 'prove' ? 'parameters' : 'verifying key'} for ${size} sectors`;
	if (testParameters !== undefined) return notRun(text, "Name the private network's folder with --test-parameters.");
	const bytes = parameterFiles([type], use === 'prove').reduce((sum, file) => sum + file.bytes, 0);
	const command = shellCommand(['poster-node', 'params', 'fetch', '--for', use, '--size', size, '--dir', params]);
	return notRun(text, `Name your prover's folder with --params, or download ${bytesText(bytes)} with \`${command}\`.`);
}
