/**
 * The one list of a node's checks. The rehearsal repeats them, and `doctor` and the role check run them once. Each
 * check is one finding of `doctor`, and consists of any number of steps (see step.ts).
 */

import type { Wallets } from '../../../proving/chain/wallets.ts';
import type { Gatherer } from '../../../proving/gather/gatherer.ts';
import type { SampleTarget } from '../../../proving/prover/sample-scheduler.ts';
import type { ObservedSlot } from '../../../proving/winning/observed-slot.ts';
import { homeSteps } from './home.ts';
import { keyFileSteps } from './key-files.ts';
import { linkSteps } from './link-step.ts';
import { paramsSteps } from './params-step.ts';
import type { LocalParts } from './parts.ts';
import { ProofStep, type ProofStepParts } from './proof-step.ts';
import { resourceSteps } from './resources-step.ts';
import type { RehearsalCheck } from './run-checks.ts';
import { type PoolParts, SectorPools } from './sector-pools.ts';
import { SpoolStep } from './spool-step.ts';
import type { Step, StepSource } from './step.ts';
import { StorageStep, type StorageStepParts } from './storage-step.ts';
import { type SubmissionParts, submissionSteps } from './submission.ts';
import { WinningStep, type WinningStepParts } from './winning-step.ts';

/** What only a running node has. */
export type MeshParts = Omit<
	ProofStepParts & StorageStepParts & PoolParts & WinningStepParts,
	'storage' | 'gatherer' | 'spool' | 'pools'
> & {
	readonly gatherer: Gatherer | undefined;
	readonly slots: readonly SampleTarget[];
	readonly winningSlot: ObservedSlot | undefined;
	readonly wallet: Wallets | undefined;
	readonly submission: SubmissionParts | undefined;
	readonly fileSteps: StepSource;
};

/**
 * `doctor` omits `mesh` for a stopped node. Only the checks of this machine then have steps, and they change nothing
 * in the home.
 */
export function listChecks(local: LocalParts, mesh?: MeshParts): readonly RehearsalCheck[] {
	const params = paramsSteps(local);
	const spool = new SpoolStep(local, mesh?.gatherer);
	// Only a running prover has a gatherer, which fetches vanilla proofs. Other nodes have no storage or proof steps.
	const storage =
		mesh?.gatherer && new StorageStep({ ...mesh, gatherer: mesh.gatherer, spool, pools: new SectorPools(mesh) });
	const proofs =
		storage && mesh.slots.map((target) => new ProofStep({ ...mesh, storage }, target, params.of(target.proofType)));
	const winning = mesh?.winningTypes?.provable.flatMap((type) =>
		mesh.winningSlot ? new WinningStep(mesh, mesh.winningSlot, type, params.of(type)) : [],
	);
	const stepsOf =
		(sources: readonly { steps(): readonly Step[] }[] = []): StepSource =>
		() =>
			sources.flatMap((one) => one.steps());
	// biome-ignore format: one row per check
	return [
		{ name: 'sender', shows: 'the key files are readable', steps: keyFileSteps(local) },
		{ name: 'sender', shows: 'trial messages are signed and estimated', steps: mesh && submissionSteps(mesh, mesh.submission) },
		{ name: 'storage', shows: 'no sector of this node is known to be damaged or gone', steps: mesh?.fileSteps },
		{ name: 'storage', shows: 'this prover fetches sectors from the running storage nodes', steps: storage && stepsOf([storage]) },
		{ name: 'parameters', shows: 'the verifier works, and its files are in place', steps: params.steps },
		{ name: 'slots', shows: 'the slots prove samples', steps: stepsOf(proofs) },
		{ name: 'slots', shows: 'the latest WinningPoSt is valid', steps: stepsOf(winning) },
		{ name: 'memory', shows: 'free memory and the speed of the parameter disk are enough', steps: resourceSteps(local) },
		{ name: 'disk', shows: 'the home is writable and has room', steps: homeSteps(local, mesh === undefined) },
		{ name: 'disk', shows: 'the spool is writable and has room for a partition', steps: stepsOf([spool]) },
		{ name: 'peers', shows: 'this node exchanges data with the running members that it needs', steps: mesh && linkSteps(mesh) },
	];
}
