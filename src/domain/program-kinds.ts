/** The names of the miner software in configs, flags, profiles and JSON. Each has a folder in src/node/programs. */
export const PROGRAM_KINDS = ['lotus', 'curio', 'damocles'] as const;
export type ProgramKind = (typeof PROGRAM_KINDS)[number];
