/**
 * Creates the processes and slots of third-party provers (docs/development/worker-protocol.md). Such a program speaks
 * either our frame protocol, and gets vanilla proofs, or the line protocol of Damocles, and opens the sector files
 * itself. A slot's dialect translates jobs for its protocol.
 */
import { basename } from 'node:path';
import type { ActorId, SectorNumber } from '../../../domain/ids.ts';
import { DAMOCLES_LINES, DAMOCLES_WINNING_LINES } from '../../../io/native/damocles/damocles-lines.ts';
import { damoclesDialect, damoclesWinningDialect } from '../../../io/native/damocles/damocles-prover.ts';
import { FOREIGN_DIALECT, NativeProverSlot, type ProverDialect } from '../../../io/native/proving/prover.ts';
import type { NativeChild } from '../../../io/native/worker/native-child.ts';
import type { WorkerOptions } from '../../../io/native/worker/worker-process.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Config, ExternalProverConfig } from '../../base/config/config.ts';

/** Creates a worker process from its command `line`. `name` labels its scratch folder and its log lines. */
export type OpenChild = (
	name: string,
	line: readonly string[],
	options: Pick<
		WorkerOptions,
		'readyMs' | 'prepare' | 'format' | 'tmpDir' | 'isForeign' | 'isStoppable' | 'isReplaceable' | 'isLowPriority'
	> & {
		readonly env?: Readonly<Record<string, string>>;
		readonly cpus?: string | undefined;
		readonly nice?: number | undefined;
	},
) => NativeChild;

/**
 * Creates `concurrency` slots for one entry. With the frame protocol they share a process. Each Damocles slot has its
 * own, because cancelling a proof means killing the process.
 */
export function externalSlots(
	entry: ExternalProverConfig,
	index: number,
	folders: readonly string[],
	open: OpenChild,
	clock: Clock,
): readonly NativeProverSlot[] {
	const { bin, args, protocol, readyTimeoutMs, cpus, nice } = entry;
	const isDamocles = protocol === 'damocles';
	const options = {
		...environmentOf(entry.env),
		readyMs: readyTimeoutMs,
		cpus,
		nice,
		isForeign: true,
		...(isDamocles && { format: DAMOCLES_LINES }),
	};
	const names = externalSlotNames(entry, index);
	const openNamed = (name: string): NativeChild => open(name, [bin, ...args], options);
	const shared = isDamocles ? undefined : openNamed(`external-${index}`);
	return names.map((name, k) => {
		const child = shared ?? openNamed(`external-${index}-${k}`);
		return new NativeProverSlot(name, child, clock, isDamocles ? damoclesDialect(folders) : FOREIGN_DIALECT);
	});
}

/** The storage paths of this node, and the one that has a sector. */
export interface SectorFiles {
	readonly folders: readonly string[];
	readonly folderOf: (miner: ActorId, sector: SectorNumber) => string | undefined;
}

/** Whether the WinningPoSt worker opens the sector files itself, instead of taking a vanilla proof. */
export function readsSectorFiles({ protocol }: NonNullable<Config['winning']>): boolean {
	return protocol === 'damocles';
}

/** Empty for the frame protocol, which is the default of a slot. */
export function winningProtocol(
	winning: NonNullable<Config['winning']>,
	{ folders, folderOf }: SectorFiles,
): Pick<WorkerOptions, 'format'> & { readonly dialect?: ProverDialect } {
	if (!readsSectorFiles(winning)) return {};
	return { format: DAMOCLES_WINNING_LINES, dialect: damoclesWinningDialect(folders, folderOf) };
}

/** A worker gets a TMPDIR of its own unless the variables name one, as they do to share the lock of a GPU. */
export function environmentOf(
	variables: ExternalProverConfig['env'],
): Pick<Parameters<OpenChild>[2], 'env' | 'tmpDir'> {
	const env = Object.fromEntries(variables as readonly (readonly [string, string])[]);
	return { env, tmpDir: env['TMPDIR'] };
}

/** The names used in records, claims and logs. */
export function externalSlotNames({ bin, concurrency }: ExternalProverConfig, index: number): readonly string[] {
	const name = `external-${index}-${basename(bin).slice(0, 32)}`;
	return Array.from({ length: concurrency }, (_, k) => (concurrency === 1 ? name : `${name}-${k}`));
}
