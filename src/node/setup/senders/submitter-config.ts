/** Adds a directory of key files to a node's config, and keeps the operator's text. */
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

/** Returns false, and changes nothing, if the file is read-only or has a form that this edit does not cover. */
export async function addKeyFolder(file: string, config: Config, folder: string): Promise<boolean> {
	const text = withKeyFolder((await readText(file)) ?? '', config, folder);
	try {
		if (!keyFolders(await resolveConfig(parseLayer(text, file), file)).includes(folder)) return false;
		await writeFileAtomic(await realpath(file), text, (await stat(file)).mode & 0o777);
		return true;
	} catch (error) {
		expected(error);
		return false;
	}
}

function withKeyFolder(text: string, { submitter }: Config, folder: string): string {
	const [list, header] = [/^[ \t]*(submitter\.)?wallets\s*=\s*\[/m, /^[ \t]*\[submitter\].*$/m];
	if (list.test(text)) return text.replace(list, (start) => `${start}${JSON.stringify(folder)}, `);
	const wallets = `wallets = ${JSON.stringify([folder, ...walletsOf(submitter)])}`;
	if (header.test(text)) return text.replace(header, (line) => `${line}\n${wallets}`);
	// A section of a shared config keeps its own limit.
	const fee = submitter === undefined ? `max_fee_fil = "${MAX_FEE}"\n` : '';
	return `${text.trimEnd()}\n\n[submitter]\n${wallets}\n${fee}`;
}
