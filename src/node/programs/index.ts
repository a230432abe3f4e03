/** The miner software that the mesh knows. Code outside a program's folder reaches that program only through this table. */
import { PROGRAM_KINDS, type ProgramKind, TOOLS, type Tool } from '../../domain/program-kinds.ts';
import type { Config } from '../base/config/config.ts';
import type { Discovery } from './common/discovery.ts';
import type { KnownProgram } from './common/program.ts';
import { curio } from './curio/program.ts';
import { damocles } from './damocles/program.ts';
import { lotus } from './lotus-miner/program.ts';

export const PROGRAMS: Readonly<Record<ProgramKind, KnownProgram>> = { lotus, curio, damocles };

/** The programs whose adapter the config enables. */
export function attachedPrograms(config: Config): KnownProgram[] {
	return Object.values(PROGRAMS).filter(({ adapter }) => adapter.isEnabled(config));
}

export const DISCOVERIES: readonly Discovery[] = Object.values(PROGRAMS).map(({ discovery }) => discovery);
/** For an operator whose program we have not found, and which may keep its settings in a database. */
export const LAYER_ADVICE: readonly string[] = Object.values(PROGRAMS).flatMap(({ name, discovery: { layers } }) =>
	layers === undefined ? [] : `If you run ${name}: ${layers.advice}`,
);
export const PROCESS_NAMES: readonly string[] = DISCOVERIES.flatMap(({ processNames }) => processNames);

export function secretFiles(repos: readonly string[]): string[] {
	return Object.values(PROGRAMS).flatMap((program) => program.secretFiles?.(repos) ?? []);
}

/** Undefined for no tool, or for one of a later release. */
export function programWithTool(tool: Tool | undefined): KnownProgram | undefined {
	const kind = PROGRAM_KINDS.find((one) => TOOLS[one] === tool);
	return kind && PROGRAMS[kind];
}
