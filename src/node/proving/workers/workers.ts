/**
 * Creates the child processes that a node's roles need: a verifier, the provers of its slots, a separate prover for
 * WinningPoSt, a checker of vanilla proofs, and the vanilla worker that reads sectors.
 *
 * Each is our Rust worker in another mode, unless the config names a third-party program with `worker` or under
 * `prover.external`.
 */
import { join } from 'node:path';
import type { PoStProofType } from '../../../domain/proofs/proof.ts';
import { workerEnvironment } from '../../../io/native/environment.ts';
import type { Card } from '../../../io/native/gpu/cards.ts';
import { NativeChecker } from '../../../io/native/proving/checker.ts';
import { NativeProverSlot } from '../../../io/native/proving/prover.ts';
import { makeSample } from '../../../io/native/proving/sample.ts';
import { NativeVerifier } from '../../../io/native/proving/verifier.ts';
import { listReplicas, readPAuxFiles } from '../../../io/native/storage/repair.ts';
import { NativeChild, type NativeComponents } from '../../../io/native/worker/native-child.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { BuiltInWorker, GpuNeed, MemoryMode, ProofJob, ProverSlot } from '../../../ports/prover.ts';
import type { VanillaChecker, VanillaSource } from '../../../ports/vanilla.ts';
import type { Verifier } from '../../../ports/verifier.ts';
import { type Config, type ExternalProverConfig, provesBlocks } from '../../base/config/config.ts';
import { attachedPrograms } from '../../programs/index.ts';
import type { LocalSource } from '../storage/local-source.ts';
import { openSource } from '../storage/open-source.ts';
import { keyArguments, type NativeCommands, ownProvers, proverArguments } from './builtin-provers.ts';
import { environmentOf, externalSlots, type OpenChild, type SectorFiles, winningProtocol } from './external-provers.ts';
import { probeProvers, requireProvers, startProvers } from './require-provers.ts';
import { modeOfSlot } from './resources.ts';
import { usableMemory } from './shortages.ts';

export interface Workers {
	readonly verifier: Verifier;
	/** Empty without the prover role. */
	readonly slots: readonly ProverSlot[];
	/** The separate WinningPoSt worker (`provesBlocks`). */
	readonly winning: ProverSlot | undefined;
	/** The slots that run the native worker, including that for WinningPoSt. */
	readonly builtIn: ReadonlyMap<ProverSlot, BuiltInWorker>;
	/** Creates a benchmark job. The caller removes its spool file. Rejects with `sample-failed`. */
	readonly sample: (proofType: PoStProofType, signal: AbortSignal, sectors?: number) => Promise<ProofJob>;
	/** Checks vanilla proofs from peers for the prover, the submitter and WinningPoSt. Starts on first use. */
	readonly checker: VanillaChecker | undefined;
	/** Undefined without the storage role. */
	readonly source: VanillaSource | undefined;
	/** Short-lived workers that read the files of sectors without proving them. */
	readonly files: { readonly listReplicas: typeof listReplicas; readonly readPAuxFiles: typeof readPAuxFiles };
	/** The sectors on this machine's own storage paths, without proxy storage. */
	readonly local?: LocalSource | undefined;
	/**
	 * Waits briefly for the built-in provers. Rejects with `native-refused` if the CPU worker rejects its arguments, because
	 * restarts cannot fix that. A GPU slot that cannot work goes out of service. `needs` are by slot.
	 */
	startProvers(needs: ReadonlyMap<string, GpuNeed>): Promise<void>;
	/** The same for a command that cannot wait for a repair. It also rejects if all slots are GPUs that cannot work. */
	requireProvers(): Promise<void>;
	readonly probes: ReturnType<typeof probeProvers>;
	/** What nvidia-smi shows of a slot's card. Undefined for a CPU slot, or if it does not list the card. */
	readonly cardOf: (slot: string) => Promise<Card | undefined>;
	readonly usableMemory: typeof usableMemory;
	/** Applies to all later proofs in built-in slots. */
	setMemoryMode(mode: MemoryMode): void;
	close(): Promise<void>;
}

export interface WorkersOptions extends NativeCommands {
	/** Folder for working directories and TMPDIRs, emptied at each start of a child. */
	readonly scratch: string;
	/** Directory in which the built-in vanilla worker keeps its sector index. */
	readonly sectorIndex?: string;
}

export function startWorkers(components: NativeComponents, options: WorkersOptions): Workers {
	const { config, command, scratch } = options;
	const { storage, prover, winning, chain } = config;
	const { clock } = components;
	const open = openerOf(components, options);
	const verifyCommand = [...command, 'verify', ...keyArguments(config)];
	const verifier = new NativeVerifier(open('verify', verifyCommand, { isReplaceable: true }));
	const own = ownProvers(components, options, open);
	const entries = prover?.external ?? [];
	// `openSource` updates this array in place when the storage paths change, so external provers see the new ones too.
	const paths = [...(storage?.paths ?? [])];
	const external = entries.map((entry, index) => externalSlots(entry, index, paths, open, clock));
	const ownSlots = own.map(({ slot }) => slot);
	const slots = byWeight(ownSlots, external, entries);

	const softwareSupplies = attachedPrograms(config).some(({ suppliesVanilla }) => suppliesVanilla === 'on-demand');
	const receivesVanilla = [prover, chain, winning, softwareSupplies, storage?.proxy].some(Boolean);
	const checker = receivesVanilla
		? new NativeChecker(open('check', [...command, 'check'], { isReplaceable: true }), clock)
		: undefined;
	const source = storage?.paths.length ? openSource(options, storage, paths, open, components) : undefined;
	const files: SectorFiles = { folders: paths, folderOf: (miner, sector) => source?.pathOf(miner, sector) };
	const winningSlot = winning && provesBlocks(config) ? openWinning(options, winning, files, open, clock) : undefined;
	const builtInWinning = winning?.worker === undefined ? winningSlot : undefined;
	const builtIn = new Map<ProverSlot, BuiltInWorker>(
		own.filter(({ config }) => config.worker === undefined).map(({ slot, native }) => [slot, native]),
	);
	if (builtInWinning !== undefined) builtIn.set(builtInWinning, builtInWinning);
	const provers = { own, external: external.flat(), winning: builtInWinning };
	return {
		verifier,
		slots,
		winning: winningSlot,
		builtIn,
		sample: (proofType, signal, sectors) => makeSample(command, join(scratch, 'sample'), proofType, signal, sectors),
		checker,
		source,
		local: source,
		files: { listReplicas, readPAuxFiles },
		startProvers: (needs) => startProvers(provers, needs, clock),
		requireProvers: () => requireProvers(provers, clock),
		probes: probeProvers(provers),
		cardOf: async (name) => own.find(({ slot }) => slot.name === name)?.watch?.card(),
		usableMemory,
		setMemoryMode: (mode) => {
			for (const { config: slot, native } of own) {
				if (slot.worker !== undefined) continue;
				const memory = modeOfSlot(config, slot, mode);
				native.memory = memory;
				components.log.info({ slot: native.name, memory }, 'chose the memory mode of a prover slot');
			}
		},
		close: async () => {
			await Promise.all([verifier, ...slots, winningSlot, checker, source].map(async (worker) => worker?.close()));
		},
	};
}

/** Each child has a folder and log lines of its own. */
function openerOf(components: NativeComponents, { config, scratch }: WorkersOptions): OpenChild {
	return (name, commandLine, { cpus, nice, env, ...childOptions }) =>
		new NativeChild(
			{ ...components, log: components.log.child({ worker: name }) },
			{
				...childOptions,
				command: pinnedToCpus(commandLine as Command, cpus),
				env: { ...(childOptions.isForeign ? process.env : workerEnvironment(process.env)), ...env },
				scratch: join(scratch, name),
				nice: nice ?? config.native.nice,
			},
		);
}

function openWinning(
	options: WorkersOptions,
	winning: NonNullable<Config['winning']>,
	files: SectorFiles,
	open: OpenChild,
	clock: Clock,
): NativeProverSlot {
	const { worker, env = [], cpus, readyTimeoutMs: readyMs } = winning;
	const commandLine = worker ?? [...options.command, 'prove', ...proverArguments(options)];
	const { dialect, ...format } = winningProtocol(winning, files);
	const childOptions = { ...environmentOf(env), ...format, cpus, readyMs, isForeign: worker !== undefined };
	const slot = new NativeProverSlot('winning', open('prove-winning', commandLine, childOptions), clock, dialect);
	// WinningPoSt parameters take under 200 MB, and a block cannot wait for a disk.
	if (worker === undefined) slot.memory = 'resident';
	return slot;
}

type Command = readonly [string, ...string[]];

/** `taskset` execs the command, so the process id is the worker's. */
function pinnedToCpus(commandLine: Command, cpus: string | undefined): Command {
	return cpus === undefined ? commandLine : ['taskset', '-c', cpus, ...commandLine];
}

/** Orders slots as the core should fill them. Built-in slots have weight 1 and win ties. */
function byWeight(
	own: readonly ProverSlot[],
	external: readonly (readonly ProverSlot[])[],
	entries: readonly ExternalProverConfig[],
): readonly ProverSlot[] {
	const weighed = [
		...own.map((slot) => ({ slot, weight: 1 })),
		...external.flatMap((slots, index) => slots.map((slot) => ({ slot, weight: entries[index]?.weight ?? 1 }))),
	];
	return weighed.sort((a, b) => b.weight - a.weight).map(({ slot }) => slot);
}
