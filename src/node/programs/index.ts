/** The miner software that the mesh knows. Code outside a program's folder reaches that program only through this table. */
import type { ProgramKind } from '../../domain/program-kinds.ts';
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
export const PROCESS_NAMES: readonly string[] = DISCOVERIES.flatMap(({ processNames }) => processNames);
