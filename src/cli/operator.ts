/** Signs a mesh-wide command with the operator key and sends it through the running node. */
import { isPosterError, PosterError } from '../domain/errors.ts';
import { openHome, readOperatorKey } from '../node/base/home/home.ts';
import { type Delivery, type OperatorCommand, signCommand } from '../node/base/messaging/operator-commands.ts';
import type { Identity } from '../ports/identity.ts';
import { connectControl } from './control-client.ts';

/** Rejects `operator-only` if the home has no operator key. */
export async function requireOperator(root: string): Promise<Identity> {
	const home = await openHome(root);
	try {
		return await readOperatorKey(home);
	} catch (error) {
		if (!isPosterError(error, 'key-missing')) throw error;
		throw new PosterError(
			'operator-only',
			`only the operator can do this, and ${home.paths.root} has no operator.key`,
			{
				advice: 'Nothing was changed. Run the command on the machine where `poster-node init` created the mesh.',
			},
		);
	}
}

export async function sendOperatorCommand<T>(
	home: string,
	command: OperatorCommand<T>,
	subject: string,
	value: T,
): Promise<Delivery> {
	const operator = await requireOperator(home);
	const node = await connectControl(home);
	const { version } = await node.get<{ version: number }>('/operator');
	return node.post('/operator', signCommand(operator, command, { subject, value, version }));
}

export function deliveryText({ applied, unreached }: Delivery): string {
	const reached = `Applied on ${applied.length} of ${applied.length + unreached.length} nodes.`;
	return unreached.length === 0 ? reached : `${reached} Down or on an older release: ${unreached.join(', ')}.`;
}
