/** Gives a node that is about to send with key files a `write` token for each full node that lacks one. */

import { hash } from 'node:crypto';
import { join } from 'node:path';
import { expected, isPosterError } from '../../../domain/errors.ts';
import { tokenFileAdvice } from '../../../domain/modes/rescue.ts';
import type { FullNodeProgram } from '../../../domain/monitoring/setup.ts';
import { parseApiInfo } from '../../../io/chain/rpc/endpoint-url.ts';
import type { Config } from '../../base/config/config.ts';
import { writeFileAtomic } from '../../base/home/files.ts';
import type { HomePaths } from '../../base/home/home.ts';
import { fullNodesOf } from '../../proving/chain/chain-settings.ts';
import { askToken, readOnlyEndpoints } from '../discovery/probes.ts';
import { setTokenFile } from '../senders/submitter-config.ts';
import { type FoundToken, fullNodesFor, type GivenToken, weakenAt } from './local-tokens.ts';

/** Searches the machine for tokens that can write at these full nodes, but not sign. */
type Finder = (urls: readonly string[]) => Promise<readonly FoundToken[]>;

/** Returns what it has changed, and what the operator must still do. The node needs a reload afterwards. */
export async function addWriteTokens(
	paths: HomePaths,
	config: Config,
	program: FullNodeProgram,
	{ find, given }: { readonly find: Finder; readonly given: GivenToken | undefined },
): Promise<{ readonly changes: readonly string[]; readonly steps: readonly string[] }> {
	const fullNodes = fullNodesOf(config);
	const changes: string[] = [];
	const steps: string[] = [];
	const listed = fullNodes.map(({ url }, index) => ({ label: url, isFirst: index === 0 }));
	const issuer = given && fullNodesFor(given, listed)[0]?.label;
	for (const { url, label } of await readOnlyEndpoints(fullNodes)) {
		const index = fullNodes.findIndex((one) => one.url === url);
		const token = await writeToken(url, url === issuer ? given : undefined, find);
		if (token === undefined) {
			steps.push(
				`This node cannot send through ${label}. ${tokenFileAdvice({ program, label, isFirst: index === 0 }, 'write')}`,
			);
			continue;
		}
		const file = join(paths.root, `write-token-${hash('sha256', label).slice(0, 8)}`);
		await writeFileAtomic(file, `${token}\n`, 0o600);
		if (await setTokenFile(paths.config, index, file)) changes.push(`Saved the token for ${label} in ${file}.`);
		else steps.push(`Name ${file} as the token_file of ${label} in ${paths.config}.`);
	}
	return { changes, steps };
}

/** A token that the full node accepts for sending. One that can also sign is taken only from the operator. */
async function writeToken(url: string, given: GivenToken | undefined, find: Finder): Promise<string | undefined> {
	const chosen = given === undefined ? [] : [await weakenAt(url, given.token, 'write')];
	const found = (await find([url])).map(({ token }) => token);
	for (const token of [...chosen, ...found]) {
		const facts = await askToken({ url: `${token}:${parseApiInfo(url).href}` }).catch(expected);
		if (!isPosterError(facts) && facts.granted.includes('write')) return token;
	}
	return undefined;
}
