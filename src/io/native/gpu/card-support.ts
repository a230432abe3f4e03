/** Recognises an NVIDIA card that the driver lists, but on which the CUDA worker can never prove. */
import type { CudaVersions } from '../../../ports/prover.ts';
import type { Card } from './cards.ts';

/** Compute capabilities. Our kernels need Volta, and CUDA 13 compiles only from Turing on. */
const VOLTA = 7;
const TURING = 7.5;
const CUDA_13 = 13_000;

/** Each is a sentence without its full stop. */
export interface Obstacle {
	readonly reason: string;
	readonly fix: string;
}

/** `cuda` is known once a worker has opened the card. */
export function cudaObstacle(card: Card, cuda?: CudaVersions): Obstacle | undefined {
	const { index, name, computeMode = 'Default', hasMig, capability } = card;
	if (computeMode !== 'Default') {
		return {
			reason: `the ${name} is in the compute mode ${computeMode}`,
			fix: `Run \`sudo nvidia-smi -i ${index} -c DEFAULT\`, and remove any other mode from the machine's start scripts`,
		};
	}
	if (hasMig) {
		return {
			reason: `the ${name} is divided by MIG`,
			fix: `Run \`sudo nvidia-smi -i ${index} -mig 0\` while nothing uses the card`,
		};
	}
	// The worker reports only the major capability, but also with a driver whose nvidia-smi does not.
	if ((capability ?? cuda?.capability ?? VOLTA) < VOLTA) {
		return { reason: `the ${name} is older than Volta`, fix: 'Install a newer card, or use the OpenCL worker' };
	}
	if ((capability ?? TURING) >= TURING || (cuda?.toolkit ?? 0) < CUDA_13) return undefined;
	return { reason: `CUDA 13 built the worker, and has no code for the ${name}`, fix: 'Build the worker with CUDA 12' };
}
