/** Signs a mesh-wide command with an operator key and sends it through the running node. */

import { isPosterError, PosterError } from '../domain/errors.ts';
import { commandFor, homeFlag, homePaths, openHome } from '../node/entry/home.ts';
import { type Delivery, loadRoster, type OperatorCommand, readSigningKey, signCommand } from '../node/entry/roster.ts';
import type { Identity } from '../ports/identity.ts';
import { countOf } from '../text/format.ts';
import { shellCommand } from '../text/shell.ts';
import { connectControl } from './control-client.ts';
import type { CommonOptions } from './output.ts';

export interface SigningOptions extends CommonOptions {
	/** A key file to use instead of the home's. */
	readonly operatorKey?: string;
}

/** Rejects `operator-only` if the home has no operator key and the options name none. */
export async function requireOperator(options: SigningOptions): Promise<Identity> {
	const home = await openHome(options.home);
	try {
		return await readSigningKey(home, (await loadRoster(home)).roster, options.operatorKey);
	} catch (error) {
		if (!isPosterError(error, 'key-missing') || options.operatorKey !== undefined) throw error;
		throw new PosterError(
			'operator-only',
			`only the operator can do this, and ${home.paths.root} has no operator.key`,
			{
				advice:
					'Nothing was changed. Run the command on the machine that has operator.key, or add --operator-key FILE.',
			},
		);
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

/** A command for the operator to paste, with the same home and key as this one. */
export function signedCommand({ home, operatorKey }: SigningOptions, args: string): string {
	const { root } = homePaths(home);
	const key = operatorKey === undefined ? '' : ` ${shellCommand(['--operator-key', operatorKey])}`;
	return `${commandFor(root)} ${args}${key}${homeFlag(root)}`;
}

export function deliveryText({ applied, unreached }: Delivery): string {
	const reached = `Applied on ${applied.length} of ${countOf(applied.length + unreached.length, 'node')}.`;
	return unreached.length === 0 ? reached : `${reached} Down or on an older release: ${unreached.join(', ')}.`;
}
