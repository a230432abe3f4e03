/** Gives a node that is about to send with key files a `write` token for each full node that lacks one. */
import { hash } from 'node:crypto';
import { join } from 'node:path';
import { type FullNodeProgram, tokenCommand } from '../../../domain/setup.ts';
import { shellCommand } from '../../../text/shell.ts';
import type { Config } from '../../base/config/config.ts';
import { writeFileAtomic } from '../../base/home/files.ts';
import type { HomePaths } from '../../base/home/home.ts';
import { fullNodesOf } from '../../proving/chain/chain-settings.ts';
import { readOnlyEndpoints } from '../discovery/probes.ts';
import { setTokenFile } from '../senders/submitter-config.ts';
import { findTokens } from './local-tokens.ts';
import { claimedPermissions } from './mint.ts';

/** Returns what it has changed, and what the operator must still do. The node needs a reload afterwards. */
export async function addWriteTokens(
	paths: HomePaths,
	config: Config,
	program: FullNodeProgram,
	env: NodeJS.ProcessEnv,
): Promise<{ readonly changes: readonly string[]; readonly steps: readonly string[] }> {
	const fullNodes = fullNodesOf(config);
	const changes: string[] = [];
	const steps: string[] = [];
	for (const { url, label, tokenFile } of await readOnlyEndpoints(fullNodes)) {
		const found = await findTokens([url], 'write', env);
		const weak = found.find(({ token }) => claimedPermissions(token)?.includes('sign') === false);
		const file = join(paths.root, `write-token-${hash('sha256', label).slice(0, 8)}`);
		if (weak !== undefined) {
			await writeFileAtomic(file, `${weak.token}\n`, 0o600);
			const index = fullNodes.findIndex((one) => one.url === url);
			if (await setTokenFile(paths.config, index, file)) changes.push(`Saved a write token for ${label} in ${file}.`);
			else steps.push(`Name ${file} as the token_file of ${label} in ${paths.config}.`);
			continue;
		}
		const place = tokenFile
			? shellCommand([tokenFile])
			: "a file that only the node's user can read, and name it as that full node's token_file under [chain]";
		steps.push(
			`The token for ${label} cannot send. Save the output of \`${tokenCommand(program, 'write')}\` in ${place}.`,
		);
	}
	return { changes, steps };
}
