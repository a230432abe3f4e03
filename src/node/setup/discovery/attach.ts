/** What `init --attach` adds to the config, and what the operator then changes in the other system. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { ProgramKind } from '../../../domain/program-kinds.ts';
import { parameterFiles, WINNING_TYPES } from '../../../domain/proofs/parameters.ts';
import { shellCommand } from '../../../text/shell.ts';
import type { Attachment } from '../../programs/common/discovery.ts';
import { PROGRAMS } from '../../programs/index.ts';
import type { Survey } from './survey.ts';

/** `home` is the node's home. Rejects `usage` without the API and an admin token of lotus-miner, or like `readToken`. */
export async function attachmentFor(
	program: ProgramKind,
	{ findings, flags }: Survey,
	home: string,
): Promise<Attachment> {
	const { sections, steps } = await PROGRAMS[program].discovery.attach(findings, home);
	const folder = flags.testParameters;
	const keys = parameterFiles(Object.values(WINNING_TYPES), false);
	if (folder === undefined || keys.some(({ name }) => existsSync(join(folder, name))))
		return { sections: { ...sections, winning: {} }, steps };
	// A node with [winning] does not start without its key, and test parameters cannot be downloaded.
	const generate = shellCommand(['poster-node', 'params', 'generate-test', '--dir', folder, '--kind', 'winning']);
	findings.notes.push(
		`WinningPoSt is off, because the test parameters lack it. Run \`${generate}\` and replace \`winning = false\` in config.toml with [winning].`,
	);
	return { sections: { ...sections, winning: false }, steps };
}
