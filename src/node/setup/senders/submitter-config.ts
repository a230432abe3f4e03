/**
 * Edits the wallets and the token files in a node's config, for `roster miner senders` and `--borrow`.
 *
 * The edits work on the text, so that the operator's comments and layout stay. Their patterns do not cover every form
 * of TOML. So `editConfig` loads the result first, and writes it only if the caller accepts it.
 */

import { statSync } from 'node:fs';
import { realpath, stat } from 'node:fs/promises';
import { dirname, relative } from 'node:path';
import { expected, isPosterError } from '../../../domain/errors.ts';
import { type Config, resolveConfig } from '../../base/config/config.ts';
import { parseLayer } from '../../base/config/load/layers.ts';
import { walletsOf } from '../../base/config/served-miners.ts';
import { writeFileAtomic } from '../../base/home/files.ts';
import { readText } from '../../programs/common/foreign-file.ts';
import { fullNodesOf } from '../../proving/chain/chain-settings.ts';
import { IN_FULL_NODE } from '../../proving/chain/wallets.ts';
import { MAX_FEE } from '../discovery/draft.ts';

/** The directories in which the submitter looks for the key of any miner. */
export function keyFolders({ submitter }: Config): readonly string[] {
	if (submitter?.miners.length !== 0) return [];
	return walletsOf(submitter).filter((wallet) => wallet !== IN_FULL_NODE && statSync(wallet).isDirectory());
}

/**
 * Returns the function that undoes the edit. Returns undefined, and changes nothing, if the file is read-only or has a
 * form that this edit does not cover.
 */
export async function addWallet(file: string, wallet: string): Promise<(() => Promise<void>) | undefined> {
	const undo = await editConfig(
		file,
		(text, config) => withWallet(text, config, wallet),
		({ submitter }) => submitter?.miners.length === 0 && submitter.wallets.includes(wallet),
	).catch(expected);
	return isPosterError(undo) ? undefined : undo;
}

/** Returns the function that undoes the edit, or undefined if `accepts` refuses the result. Rejects like `loadConfig`. */
export async function editConfig(
	file: string,
	change: (text: string, config: Config) => string,
	accepts: (next: Config) => boolean | Promise<boolean>,
): Promise<(() => Promise<void>) | undefined> {
	const resolve = (text: string): Promise<Config> => resolveConfig(parseLayer(text, file), file);
	const write = async (text: string) => writeFileAtomic(await realpath(file), text, (await stat(file)).mode & 0o777);
	const before = (await readText(file)) ?? '';
	const text = change(before, await resolve(before));
	if (!(await accepts(await resolve(text)))) return undefined;
	await write(text);
	return () => write(before);
}

/** Turns `wallets = ["node", "keys"]` into `wallets = ["keys"]`. */
export function withoutFullNodeWallet(text: string): string {
	return text.replace(/^([ \t]*(?:submitter\.)?wallets\s*=\s*\[[^\]]*?)"node"(?:\s*, ?)?/m, '$1');
}

/**
 * Sets the token file of a full node. Index 0 is [chain], and the others are its fallbacks. Returns false, and changes
 * nothing, if the file is read-only or has a form that this edit does not cover.
 */
export async function setTokenFile(file: string, index: number, path: string): Promise<boolean> {
	const tokenLine = `token_file = ${JSON.stringify(relative(dirname(file), path))}`;
	const undo = await editConfig(
		file,
		(text) => (index === 0 ? withChainToken(text, tokenLine) : withFallbackToken(text, index - 1, tokenLine)),
		(next) => fullNodesOf(next)[index]?.tokenFile === path,
	).catch(expected);
	return typeof undo === 'function';
}

/** Puts the token file directly below [chain], and comments out the section's previous one. */
function withChainToken(text: string, tokenLine: string): string {
	// The header's line, and then every line up to the next header.
	const section = /^([ \t]*\[chain\].*)((?:\r?\n(?![ \t]*\[).*)*)/m;
	if (!section.test(text)) return `${text.trimEnd()}\n\n[chain]\n${tokenLine}\n`;
	return text.replace(
		section,
		(_, head, body) => `${head}\n${tokenLine}${body.replace(/^[ \t]*token_file\s*=/m, '# $&')}`,
	);
}

/** Sets the token file in one table of `fallback = [{ url = "…" }, { url = "…" }]`, the form that `init` writes. */
function withFallbackToken(text: string, index: number, tokenLine: string): string {
	let position = 0;
	const edit = (table: string): string =>
		position++ === index ? table.replace(/(,\s*token_file\s*=[^,}]*)?\s*\}$/, () => `, ${tokenLine} }`) : table;
	return text.replace(/^[ \t]*fallback\s*=\s*\[(\s*\{[^}]*\}\s*,?)+/m, (list) => list.replaceAll(/\{[^}]*\}/g, edit));
}

/** Puts the wallet first in submitter.wallets. It creates that option, or the whole section, if the file lacks it. */
function withWallet(text: string, { submitter }: Config, wallet: string): string {
	if (walletsOf(submitter).includes(wallet)) return text;
	const list = /^[ \t]*(submitter\.)?wallets\s*=\s*\[/m;
	const header = /^[ \t]*\[submitter\].*$/m;
	if (list.test(text)) return text.replace(list, (start) => `${start}${JSON.stringify(wallet)}, `);
	const wallets = `wallets = ${JSON.stringify([wallet, ...walletsOf(submitter)])}`;
	if (header.test(text)) return text.replace(header, (line) => `${line}\n${wallets}`);
	// A section of a shared config keeps its own limit.
	const fee = submitter === undefined ? `max_fee_fil = "${MAX_FEE}"\n` : '';
	return `${text.trimEnd()}\n\n[submitter]\n${wallets}\n${fee}`;
}
