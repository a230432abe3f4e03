/**
 * Writes and reads the frames of a proving worker (docs/development/worker-protocol.md). `hello` is the header of the
 * `ready` frame, in which a worker describes itself at its start.
 */
import { limits } from '../../../domain/limits.ts';
import { PROOF_BYTES } from '../../../domain/proofs/proof.ts';
import type {
	GpuInfo,
	GpuKernels,
	MemoryMode,
	ProofEngine,
	ProofJob,
	ProofOutput,
	ProofPhase,
} from '../../../ports/prover.ts';
import { type FrameHeader, frameError, type NativeFrame, numberField, textField } from '../worker/frame.ts';

/** An option is sent only if it differs from the worker's default. The job's body is the list of its sectors. */
export function proveHeader(job: ProofJob): FrameHeader {
	const { statement, spool, stock, blst, mergePadding, kernels, fallback, background } = job;
	return {
		type: 'prove',
		proofType: statement.proofType,
		minerId: statement.miner,
		randomness: statement.randomness,
		spool: spool.path,
		slots: statement.sectors.map((sector) => spool.slotOf(sector.number)),
		progress: true,
		...(stock === true && { stock }),
		...(blst === true && { blst }),
		...(mergePadding === true && { mergePadding }),
		...(kernels !== undefined && { kernels }),
		...(fallback === false && { fallback }),
		...(background === true && { background }),
	};
}

/** The worker knows no `pinned` mode. That is its `resident` mode without the fallback to rust-fil-proofs. */
export function memoryFields(memory: MemoryMode | undefined): FrameHeader {
	if (memory === 'pinned') return { memory: 'resident', fallback: false };
	return memory === undefined ? {} : { memory };
}

export function readPhase(header: FrameHeader): ProofPhase {
	const phase = textField(header, 'phase');
	const state = textField(header, 'state');
	if (state === 'start') return { phase, state, ...readEngine(header) };
	if (state === 'progress') return { phase, state, permille: numberField(header, 'permille') };
	if (state === 'end') return { phase, state, ms: numberField(header, 'ms') };
	throw frameError(`a phase in the state "${state}"`);
}

export function readProof({ header, body }: NativeFrame, hello: FrameHeader): ProofOutput {
	if (body.length !== PROOF_BYTES) throw frameError(`a proof of ${body.length} bytes`);
	const phases = header['phases'];
	if (typeof phases !== 'object' || phases === null) throw frameError('a proof without phases');
	const gpus = readGpus(hello);
	const { kernels } = header;
	// Timings are kept by device, and those of sppark do not apply to other kernels.
	const suffix = kernels === 'sppark' ? ' (sppark)' : '';
	return {
		proof: new Uint8Array(body),
		phaseMs: Object.fromEntries(Object.keys(phases).map((name) => [name, numberField(phases as FrameHeader, name)])),
		...(typeof header['peakRssMb'] === 'number' && { peakRssMb: header['peakRssMb'] }),
		...(typeof header['cpuMs'] === 'number' && { cpuMs: header['cpuMs'] }),
		...readCardUse(header),
		// A GPU worker reports `gpu: false` after a CPU fallback.
		device: gpus.length > 0 && header['gpu'] !== false ? gpus.join(', ') + suffix : 'cpu',
		...(isKernels(kernels) && { kernels }),
		...readEngine(header),
		...(typeof header['alarm'] === 'string' && { alarm: header['alarm'].slice(0, limits.errorChars) }),
	};
}

function readCardUse({ card }: FrameHeader): Pick<ProofOutput, 'card'> {
	const { busyMs, peakMb, vectors } = (card ?? {}) as Record<string, unknown>;
	if (typeof busyMs !== 'number' || typeof vectors !== 'number') return {};
	return { card: { busyMs, peakMb: typeof peakMb === 'number' ? peakMb : null, vectors } };
}

function readEngine({ engine }: FrameHeader): { readonly engine?: ProofEngine } {
	return engine === 'own' || engine === 'stock' ? { engine } : {};
}

/** Undefined for a worker without a GPU. */
export function readGpuInfo(hello: FrameHeader): GpuInfo | undefined {
	const { gpuMemory, kernels } = hello;
	if (typeof gpuMemory !== 'number' || !Array.isArray(kernels)) return undefined;
	return { memoryBytes: gpuMemory, kernels: kernels.filter(isKernels), ...readCuda(hello) };
}

function readCuda({ cuda }: FrameHeader): Pick<GpuInfo, 'cuda'> {
	const { toolkit, driver, capability } = (cuda ?? {}) as Record<string, unknown>;
	if (typeof toolkit !== 'number' || typeof driver !== 'number' || typeof capability !== 'number') return {};
	return { cuda: { toolkit, driver, capability } };
}

function isKernels(name: unknown): name is GpuKernels {
	return name === 'bellperson' || name === 'sppark';
}

export function readGpus(hello: FrameHeader): string[] {
	const gpus = hello['gpus'];
	return Array.isArray(gpus) ? gpus.map(String) : [];
}
