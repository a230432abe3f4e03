/** Finds out what a miner's owner must still do before an address can send its proofs. Nothing here writes. */

import { encodeCbor } from '../../../codec/cbor.ts';
import { addressBytes, minerAddress, normalizeAddress, parseAddress } from '../../../codec/chain/address.ts';
import { actorFromJson, minerInfoFromJson } from '../../../codec/chain/lotus-json-state.ts';
import { readString } from '../../../codec/json-read.ts';
import { isPosterError } from '../../../domain/errors.ts';
import { FULL_NODE_COMMANDS, type FullNodeProgram } from '../../../domain/monitoring/setup.ts';
import type { Tool } from '../../../domain/program-kinds.ts';
import type { RosterMiner } from '../../../domain/roster.ts';
import type { Call } from '../../programs/common/connect.ts';
import { programWithTool } from '../../programs/index.ts';

/** Both are from builtin-actors. */
const MAX_CONTROL_ADDRESSES = 10;
const CHANGE_WORKER_ADDRESS = 3;
/** The amount that the `sender-refused` alarm suggests too. */
const FIRST_FUNDS_FIL = 1;

/** The limit is from glif `cmd/agent_miners_change_worker.go`. */
const CONTRACT_NOTE =
	'The owner is a contract. The command is for a GLIF agent, and takes at most 3 control addresses. The worker stays, so skip confirm-worker. Any other contract must call ChangeWorkerAddress with these addresses.';

const UNKNOWN_PROGRAM_NOTE =
	"The miner software is unknown, so the command calls the miner actor directly. Add --tool to get your program's command, and any further steps that it needs.";

export function firstFundsFil(tool: Tool | undefined): number {
	return programWithTool(tool)?.firstFundsFil ?? FIRST_FUNDS_FIL;
}

export interface OwnerSteps {
	readonly owner: string;
	/**
	 * The commands that fund the sender and make it a control address. Each is null if it is done. The funds come first,
	 * because the address must exist on chain before it can become a control address.
	 */
	readonly fund: string | null;
	readonly control: string | null;
	readonly warning: string | null;
}

/** `tool` is undefined if the miner software is unknown. Rejects `chain-…`. */
export async function ownerSteps(
	call: Call,
	{ miner, sender }: RosterMiner,
	tool: Tool | undefined,
	program: FullNodeProgram = 'lotus',
): Promise<OwnerSteps> {
	const address = minerAddress(miner);
	const { owner, worker, controlAddresses } = await call('StateMinerInfo', [address, []], minerInfoFromJson);
	const ask = (method: string, actor: string): Promise<string> =>
		call(method, [actor, []], (result) => normalizeAddress(readString(result, 'address')));
	// For an unknown actor, Forest returns null and Lotus returns an error.
	const read = (result: unknown) => (result === null ? undefined : actorFromJson(result));
	const actor = await unless(/actor not found/, call('StateGetActor', [sender, []], read));
	const fund = actor?.balance ? null : `${FULL_NODE_COMMANDS[program].send} ${sender} ${firstFundsFil(tool)}`;
	const id = actor && (await ask('StateLookupID', sender));
	if (id !== undefined && [owner, worker, ...controlAddresses].includes(id))
		return { owner, fund, control: null, warning: null };
	const control = [...controlAddresses, sender];
	const warning =
		control.length > MAX_CONTROL_ADDRESSES
			? `${address} has the maximum of ${MAX_CONTROL_ADDRESSES} control addresses. Remove an unused one from the command.`
			: null;
	// The command depends on the kind of owner. An account has a key, a contract has an f4 address, and for a multisig
	// the call fails. The second error text is Forest's.
	const key = await unless(/account actor state|Unknown actor code/, ask('StateAccountKey', owner));
	if (key?.startsWith('f4')) {
		const command = `glif agent miners change-worker ${address} ${worker} ${control.join(' ')}`;
		return { owner, fund, control: command, warning: warning ?? CONTRACT_NOTE };
	}
	const software = programWithTool(tool);
	if (key !== undefined && software !== undefined)
		return { owner, fund, control: software.controlCommand(address, control.join(' ')), warning };
	const bytes = (text: string): Uint8Array => addressBytes(parseAddress(text));
	const params = encodeCbor([bytes(worker), control.map(bytes)]).toHex();
	// The miner software is unknown, so call the miner actor directly.
	if (key !== undefined) {
		// Forest has no such command. Lotus's works on it only without the checks, because it lacks MpoolCheckMessages.
		const checked = `lotus send --from ${key} --method ${CHANGE_WORKER_ADDRESS} --params-hex ${params} ${address} 0`;
		const command = program === 'forest' ? checked.replace(' ', ' --force-send ') : checked;
		return { owner, fund, control: command, warning: warning ?? UNKNOWN_PROGRAM_NOTE };
	}
	// The three tools send from the owner, which a multisig cannot do.
	return {
		owner,
		fund,
		control: `lotus msig propose ${owner} ${address} 0 ${CHANGE_WORKER_ADDRESS} ${params}`,
		warning: warning ?? 'The owner is a multisig. A signer proposes each change, and the others approve it.',
	};
}

/** Undefined if the full node refuses with this message. */
function unless<T>(message: RegExp, answer: Promise<T>): Promise<T | undefined> {
	return answer.catch((error: unknown) => {
		if (isPosterError(error, 'chain-rpc') && message.test(error.message)) return undefined;
		throw error;
	});
}
