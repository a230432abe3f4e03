/**
 * The steps that the operator of Curio must take before the owner adds the mesh's sender as a control address.
 *
 * First, the key is imported, because Curio alerts for every control address that its full node's wallet lacks
 * (`balanceCheck` in alertmanager/alerts.go). That must precede the next step: the alert also covers an address as soon
 * as a stored layer names it (`GetAddressesFromConfig`).
 *
 * With the key, Curio would send proofs from that address, and choose the same nonces as the mesh. So the address goes
 * into `TerminateControl`. Curio sends no proof from that list, and none of its tasks uses it
 * (lib/multictladdr/multiaddresses.go:45,59). We advise `config set`, because it parses the layer before it stores it,
 * and `config edit` does not (cmd/curio/config.go).
 *
 * Last comes a restart. Before v1.29.3, neither command sets the timestamp by which a running Curio notices a change
 * (`changeMonitor` in deps/config/dynamic.go). Only the machines with EnableWindowPost need it, since they choose a
 * proof's address (cmd/curio/tasks/tasks.go:193).
 */
import { shellCommand } from '../../../text/shell.ts';
import { isWithin, SERVICE_HOME } from '../../base/home/location.ts';
import type { NewSender, SenderStep } from '../common/program.ts';
import { GET_BASE_LAYER, withLogin } from './login.ts';

export function senderSteps(senders: readonly NewSender[]): SenderStep[] {
	if (senders.length === 0) return [];
	// One [[Addresses]] block can have several miners, and another miner's address in the list changes nothing.
	const addresses = senders.map(({ sender }) => `"${sender}"`).join(', ');
	return [
		{
			title: 'Import the keys into every full node that Curio uses, or Curio alerts that they are missing:',
			lines: senders.flatMap(({ keyFile }) => (keyFile === null ? [] : importCommand(keyFile))),
		},
		{
			title:
				'Keep Curio from sending with these keys. Save its layer. If another one lists the miners, replace every "base" below, also in the file name:',
			lines: [GET_BASE_LAYER],
		},
		{
			title: 'Put this line directly below each [[Addresses]] line. If a block already sets the key, add to its list:',
			lines: [`TerminateControl = [${addresses}]`],
		},
		{
			title: 'Store the layer, and delete the file, which holds secrets:',
			lines: [`${withLogin('curio config set base.toml')} && rm base.toml`],
		},
		{
			title:
				'Restart each Curio machine that runs WindowPoSt, one at a time. Before each, wait until this command says that the miner software "can be down from now". If it finds no interval, let the mesh send during the restarts, as in a rescue (docs/guides/stand-by.md#rescue-a-deadline):',
			lines: ['poster-node maintenance --software --minutes 5'],
		},
	];
}

/** Lotus's user cannot read the home of the service. */
function importCommand(keyFile: string): string {
	const file = shellCommand([keyFile]);
	return isWithin(keyFile, SERVICE_HOME) ? `sudo cat ${file} | lotus wallet import` : `lotus wallet import ${file}`;
}
