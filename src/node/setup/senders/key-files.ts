/** Creates the key files of senders, in the format of `lotus wallet export`. */
import { existsSync } from 'node:fs';
import { link, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { hasCode } from '../../../domain/errors.ts';
import { readKeyFile } from '../../../io/chain/wallets/key-file-wallet.ts';
import { newSecpKey } from '../../../io/chain/wallets/signing-key.ts';
import { fileError, syncFolder, writeTempFile } from '../../base/home/files.ts';

/** The address of the key, or undefined without the file. Rejects `wallet-key-…` if the file is unusable. */
export async function addressIn(file: string): Promise<string | undefined> {
	return existsSync(file) ? (await readKeyFile(file)).address : undefined;
}

/** Returns the address of the key in the file. An existing file stays, also if two commands race. */
export async function createKeyFile(file: string): Promise<string> {
	const info = { Type: 'secp256k1', PrivateKey: newSecpKey().toBase64() };
	const temporary = await writeTempFile(file, `${Buffer.from(JSON.stringify(info)).toString('hex')}\n`, 0o600);
	try {
		// Unlike a rename, a link never replaces a file.
		await link(temporary, file);
		await syncFolder(dirname(file));
	} catch (error) {
		if (!hasCode(error, 'EEXIST')) throw fileError(file, error);
	} finally {
		await rm(temporary, { force: true });
	}
	return (await readKeyFile(file)).address;
}
