/** Adds a wallet to a node's config, and keeps the operator's text. */
import { statSync } from 'node:fs';
import { realpath, stat } from 'node:fs/promises';
import { expected } from '../../../domain/errors.ts';
import { type Config, resolveConfig } from '../../base/config/config.ts';
import { parseLayer } from '../../base/config/layers.ts';
import { walletsOf } from '../../base/config/served-miners.ts';
import { writeFileAtomic } from '../../base/home/files.ts';
import { IN_FULL_NODE } from '../../proving/chain/wallets.ts';
import { MAX_FEE } from '../discovery/draft.ts';
import { readText } from '../discovery/foreign-file.ts';

/** The directories in which the submitter looks for the key of any miner. */
export function keyFolders({ submitter }: Config): readonly string[] {
	if (submitter?.miners.length !== 0) return [];
	return walletsOf(submitter).filter((wallet) => wallet !== IN_FULL_NODE && statSync(wallet).isDirectory());
}

/**
 * Also sets the first full node's token file, if one is given. Returns the function that undoes the edit. Returns
 * undefined, and changes nothing, if the file is read-only or has a form that this edit does not cover.
 */
export async function addWallet(
	file: string,
	wallet: string,
	tokenFile?: string,
): Promise<(() => Promise<void>) | undefined> {
	const resolve = (text: string): Promise<Config> => resolveConfig(parseLayer(text, file), file);
	const write = async (text: string) => writeFileAtomic(await realpath(file), text, (await stat(file)).mode & 0o777);
	try {
		const before = (await readText(file)) ?? '';
		const text = withWallet(tokenFile ? withTokenFile(before, tokenFile) : before, await resolve(before), wallet);
		const { submitter } = await resolve(text);
		if (submitter?.miners.length !== 0 || !submitter.wallets.includes(wallet)) return undefined;
		await write(text);
		return () => write(before);
	} catch (error) {
		expected(error);
		return undefined;
	}
}

function withTokenFile(text: string, path: string): string {
	const line = `token_file = ${JSON.stringify(path)}`;
	const section = /^([ \t]*\[chain\].*)((?:\r?\n(?![ \t]*\[).*)*)/m;
	if (!section.test(text)) return `${text.trimEnd()}\n\n[chain]\n${line}\n`;
	return text.replace(section, (_, head, body) => `${head}\n${line}${body.replace(/^[ \t]*token_file\s*=/m, '# $&')}`);
}

function withWallet(text: string, { submitter }: Config, wallet: string): string {
	if (walletsOf(submitter).includes(wallet)) return text;
	const [list, header] = [/^[ \t]*(submitter\.)?wallets\s*=\s*\[/m, /^[ \t]*\[submitter\].*$/m];
	if (list.test(text)) return text.replace(list, (start) => `${start}${JSON.stringify(wallet)}, `);
	const wallets = `wallets = ${JSON.stringify([wallet, ...walletsOf(submitter)])}`;
	if (header.test(text)) return text.replace(header, (line) => `${line}\n${wallets}`);
	// A section of a shared config keeps its own limit.
	const fee = submitter === undefined ? `max_fee_fil = "${MAX_FEE}"\n` : '';
	return `${text.trimEnd()}\n\n[submitter]\n${wallets}\n${fee}`;
}
