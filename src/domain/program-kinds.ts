/** The names of the miner software in configs, flags, profiles and JSON. Each has a folder in src/node/programs. */
export const PROGRAM_KINDS = ['lotus', 'curio', 'damocles'] as const;
export type ProgramKind = (typeof PROGRAM_KINDS)[number];

/** The command with which each program manages a miner's addresses, as --tool and JSON name it. */
export const TOOLS = { lotus: 'lotus-miner', curio: 'sptool', damocles: 'damocles-manager' } as const;
export type Tool = (typeof TOOLS)[ProgramKind];
