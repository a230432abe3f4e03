/**
 * Runs the four steps of `evaluate` on its temporary node. For each miner, it finds the live sectors, verifies a proof
 * from the chain, and reads one deadline. It then proves one partition of one miner. A step that lacks storage,
 * parameters, memory or an answer of the full node is reported as not run.
 */
import { minerAddress } from '../../../codec/chain/address.ts';
import { expected, isPosterError } from '../../../domain/errors.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { parameterFiles, sectorSizeOf } from '../../../domain/proofs/parameters.ts';
import type { PoStProofType } from '../../../domain/proofs/proof.ts';
import { minerIds } from '../../../domain/roster.ts';
import { isMissingMethod } from '../../../io/chain/rpc/errors.ts';
import { bytesText } from '../../../text/format.ts';
import { shellCommand } from '../../../text/shell.ts';
import { checkLandedProof } from './landed-proof.ts';
import { MEMORY_ADVICE, proveOnePartition } from './own-proof.ts';
import type { EvaluationParts, VerifierParts } from './parts.ts';
import { awaitFreeDisks, type DeadlineRead, readSectors } from './read.ts';
import { fromError, notRun, type Outcome, type StepName, type StepResult } from './result.ts';
import { awaitListing, findSectors } from './sectors.ts';

const NO_STORAGE = notRun(
	'this machine has no storage path',
	'Pass --storage with each directory that contains sealed/ and cache/.',
);
const NOT_READ = notRun('no sector could be read', 'Follow the advice above first.');
/** A proving period has 2,880 epochs, and a snapshot or a public endpoint keeps the state of about 2,000. */
const OLD_PROOF_ADVICE =
	'The full node may have pruned the state of the latest proof. Run the command again after the next one has landed, or name a larger miner or another full node.';

type Report = (result: StepResult) => void;

/** Without storage, only the proofs on the chain can be checked. Rejects with the signal's reason. */
export async function runWithoutStorage(parts: VerifierParts, report: Report): Promise<void> {
	report({ step: 'sectors', miner: null, ...NO_STORAGE });
	report({ step: 'read', miner: null, ...NOT_READ });
	report({ step: 'own-proof', miner: null, ...NOT_READ });
	await verifyLandedProofs(parts, report);
}

/** Rejects with the signal's reason. */
export async function runSteps(parts: EvaluationParts, report: Report): Promise<void> {
	const miners = minerIds(parts.roster());
	const failed = (error: unknown): Outcome => failure(parts, error);
	const run = async (step: StepName, miner: ActorId, outcome: Promise<Outcome>): Promise<void> =>
		report({ step, miner: minerAddress(miner), ...(await outcome.catch(failed)) });

	const obstacle = await awaitListing(parts, miners).catch(failed);
	// The miners that are still to be read. One drops out if none of its sectors is found, or some could not be listed.
	const toRead = new Set(obstacle === undefined ? miners : []);
	if (obstacle !== undefined) {
		report({ step: 'sectors', miner: null, ...obstacle });
		report({ step: 'read', miner: null, ...NOT_READ });
	}
	// Miners share disks and a full node, so one runs at a time. The reads may have to wait, so they come late.
	for (const miner of toRead) {
		const outcome = await findSectors(parts, miner).catch(failed);
		report({ step: 'sectors', miner: minerAddress(miner), ...outcome });
		const { missing, found } = outcome.facts ?? {};
		if (!missing || (found && outcome.status === 'failed')) continue;
		toRead.delete(miner);
		report({ step: 'read', miner: minerAddress(miner), ...NOT_READ });
	}
	await verifyLandedProofs(parts, report);
	const reads = new Map<ActorId, DeadlineRead>();
	while (toRead.size > 0) {
		const miner = await awaitFreeDisks(parts, [...toRead]);
		toRead.delete(miner);
		const outcome = readSectors(parts, miner, (read) => reads.set(miner, read));
		await run('read', miner, outcome);
	}
	const chosen = chooseMiner(parts, reads);
	if (chosen === undefined) report({ step: 'own-proof', miner: null, ...NOT_READ });
	else await run('own-proof', chosen[0], ownProof(parts, ...chosen));
}

/** Only bad sectors and proofs fail a step. Any other error, such as that of a call, shows nothing about the miner. */
function failure({ signal }: VerifierParts, error: unknown): Outcome {
	signal.throwIfAborted();
	return fromError(isPosterError(error, 'prover-failed') ? 'failed' : 'not-run', expected(error));
}

async function verifyLandedProofs(parts: VerifierParts, report: Report): Promise<void> {
	for (const miner of minerIds(parts.roster())) {
		const outcome = await landedProof(parts, miner).catch((error: unknown) => failure(parts, error));
		report({ step: 'landed-proof', miner: minerAddress(miner), ...outcome });
	}
}

async function landedProof(parts: VerifierParts, miner: ActorId): Promise<Outcome> {
	const { chain, workers, downloadError } = parts;
	parts.progress('Looking for a proof on the chain', minerAddress(miner), 0);
	const { windowPoStProofType: type } = await chain.minerInfo(miner, (await chain.head()).key);
	if (!(await workers.verifier.keys()).some(({ proofType }) => proofType === type))
		return { ...lacksFiles(parts, type, 'verify'), details: downloadError?.message.trim().split(/\n\s*/) ?? [] };
	return checkLandedProof(chain, workers.verifier, miner).catch((error: unknown) => {
		if (!isPosterError(error, 'chain-rpc')) throw error;
		const outcome = fromError('not-run', error);
		return isMissingMethod(error) ? outcome : { ...outcome, advice: OLD_PROOF_ADVICE };
	});
}

/** The largest miner with a readable sector. Those whose parameters this machine has come first. */
function chooseMiner(
	{ health, proofTypes }: EvaluationParts,
	reads: ReadonlyMap<ActorId, DeadlineRead>,
): readonly [ActorId, DeadlineRead] | undefined {
	const rankOf = (miner: ActorId): number => {
		const summary = health.local?.report(miner)?.summary;
		return summary !== undefined && proofTypes.includes(summary.proofType) ? summary.live : 0;
	};
	return [...reads].sort(([a], [b]) => rankOf(b) - rankOf(a))[0];
}

async function ownProof(parts: EvaluationParts, miner: ActorId, read: DeadlineRead): Promise<Outcome> {
	const { health, proverError, proofTypes } = parts;
	if (proverError?.code === 'prover-memory') return notRun(proverError.message, MEMORY_ADVICE);
	if (proverError !== undefined && proverError.code !== 'prover-no-params') return fromError('not-run', proverError);
	const summary = await health.refresh(miner);
	if (!proofTypes.includes(summary.proofType)) return lacksFiles(parts, summary.proofType, 'prove');
	return proveOnePartition(parts, summary, read);
}

function lacksFiles({ config: { proofs } }: VerifierParts, type: PoStProofType, use: 'verify' | 'prove'): Outcome {
	const { params, testParameters } = proofs;
	const size = sectorSizeOf(type);
	const text = `${testParameters ?? params} has no usable ${use === 'prove' ? 'parameters' : 'verifying key'} for ${size} sectors`;
	if (testParameters !== undefined) return notRun(text, "Name the private network's folder with --test-parameters.");
	const bytes = parameterFiles([type], use === 'prove').reduce((sum, file) => sum + file.bytes, 0);
	const command = shellCommand(['poster-node', 'params', 'fetch', '--for', use, '--size', size, '--dir', params]);
	return notRun(text, `Download ${bytesText(bytes)} with \`${command}\`, or name another folder with --params.`);
}
