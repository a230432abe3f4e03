/** Signs a mesh-wide command with an operator key and sends it through the running node. */

import { isPosterError, PosterError } from '../../domain/errors.ts';
import type { Roster } from '../../domain/roster.ts';
import { Ed25519Identity } from '../../io/identity/ed25519.ts';
import { forOperator, type Home, homeFlag, homePaths, openHome } from '../../node/entry/home.ts';
import {
	type Delivery,
	loadRoster,
	type OperatorCommand,
	readSigningKey,
	signCommand,
} from '../../node/entry/roster.ts';
import type { Identity } from '../../ports/identity.ts';
import { countOf } from '../../text/format.ts';
import { shellCommand } from '../../text/shell.ts';
import { connectControl } from '../client/control-client.ts';
import { askRoot } from '../privileges/index.ts';
import type { CommonOptions } from '../terminal/output.ts';

export interface SigningOptions extends CommonOptions {
	/** A key file to use instead of the home's. */
	readonly operatorKey?: string;
	/** Make the change even if it costs sectors. */
	readonly force?: boolean;
}

/** Only root may be able to read the file of --operator-key. Rejects like `readSigningKey`. */
export function signingKey(options: SigningOptions, home: Home, roster: Roster): Promise<Ed25519Identity> {
	if (options.operatorKey === undefined) return readSigningKey(home, roster);
	const read = async (): Promise<Ed25519Identity> =>
		Ed25519Identity.fromProtobuf(await askRoot('readOperatorKey', options));
	return readSigningKey(home, roster, options.operatorKey, read);
}

/** Rejects `operator-only` if the home has no operator key and the options name none. */
export async function requireOperator(options: SigningOptions): Promise<Identity> {
	const home = await openHome(options.home);
	try {
		return await signingKey(options, home, (await loadRoster(home)).roster);
	} catch (error) {
		if (!isPosterError(error, 'key-missing') || options.operatorKey !== undefined) throw error;
		const message = `only the operator can do this, and ${home.paths.root} has no operator.key`;
		throw new PosterError('operator-only', message, {
			advice: 'Nothing was changed. Run the command on the machine that has operator.key, or add --operator-key FILE.',
		});
	}
}

export async function sendOperatorCommand<T>(
	options: SigningOptions,
	command: OperatorCommand<T>,
	subject: string,
	value: T,
): Promise<Delivery> {
	const operator = await requireOperator(options);
	const node = await connectControl(options.home);
	const { version } = await node.get('/operator');
	return node.post('/operator', signCommand(operator, command, { subject, value, version }));
}

/**
 * A command for the operator to paste, with the same home and key as this one. Pass `unsigned` for a command that takes
 * no --operator-key.
 */
export function commandToPaste({ home, operatorKey }: SigningOptions, args: string, kind?: 'unsigned'): string {
	const { root } = homePaths(home);
	const needsKey = operatorKey !== undefined && kind !== 'unsigned';
	const key = needsKey ? ` ${shellCommand(['--operator-key', operatorKey])}` : '';
	return forOperator(`poster-node ${args}${key}${homeFlag(root)}`, root);
}

export function deliveryText({ applied, unreached }: Delivery): string {
	const reached = `Applied on ${applied.length} of ${countOf(applied.length + unreached.length, 'node')}.`;
	return unreached.length === 0 ? reached : `${reached} Not reached: ${unreached.join(', ')}.`;
}
