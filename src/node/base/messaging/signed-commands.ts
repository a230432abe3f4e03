/**
 * The format of an operator's command: a signature by an operator key, followed by the payload in CBOR.
 * operator-commands.ts delivers and applies such commands.
 */
import { z } from 'zod';
import { decodeCbor, encodeCbor } from '../../../codec/cbor.ts';
import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Roster } from '../../../domain/roster.ts';
import type { Identity } from '../../../ports/identity.ts';
import { operatorKeys, removedKeys } from '../home/operator-keys.ts';

export interface OperatorCommand<T> {
	readonly name: string;
	readonly schema: z.ZodType<T>;
	/**
	 * A durable command is a setting: members store the newest value for each subject, and absent members receive it
	 * later. Any other command reaches only the members that are up, and applies once.
	 */
	readonly durable: boolean;
}

const word = z.string().regex(/^[\w.-]{0,48}$/);
/** `subject` is what the command applies to, such as a miner. */
const Payload = z.object({ name: word, subject: word, version: z.int(), durable: z.boolean(), value: z.unknown() });

/** A command with a valid signature. `key` is `name/subject`, and `bytes` is the command as it was signed. */
export type SignedCommand = z.infer<typeof Payload> & {
	readonly key: string;
	readonly signer: NodeId;
	readonly bytes: Uint8Array;
};

const SIGNING_PREFIX = Buffer.from('poster-node/operator/1\0');
const SIGNATURE_BYTES = 64;

export function signCommand<T>(
	operator: Identity,
	{ name, schema, durable }: OperatorCommand<T>,
	{ subject, value, version }: { readonly subject: string; readonly value: T; readonly version: number },
): Uint8Array {
	return seal(operator, { name, subject, version, durable, value: schema.encode(value) });
}

/**
 * Signs a setting of another key again, so that it outlives that key. The version rises by one only, so that a later
 * setting still wins. Returns undefined if `signer` did not sign the setting.
 */
export function signAgain(operator: Identity, signer: NodeId, bytes: Uint8Array): Uint8Array | undefined {
	const fields = unseal(operator, [signer], bytes)?.fields;
	return fields && seal(operator, { ...fields, version: Math.min(fields.version + 1, Number.MAX_SAFE_INTEGER) });
}

/** The name and the subject of a setting that this node has stored. It checked the signature before storing it. */
export function nameAndSubjectOf(bytes: Uint8Array): Pick<SignedCommand, 'name' | 'subject'> | undefined {
	return fieldsOf(bytes.subarray(SIGNATURE_BYTES));
}

function fieldsOf(payload: Uint8Array): z.infer<typeof Payload> | undefined {
	return Payload.safeParse(decodeCbor(payload, limits.queryBytes, 'command')).data;
}

function seal(operator: Identity, fields: z.infer<typeof Payload>): Uint8Array {
	const payload = encodeCbor(Payload.parse(fields));
	return Buffer.concat([operator.sign(Buffer.concat([SIGNING_PREFIX, payload])), payload]);
}

function unseal(
	verifier: Identity,
	keys: readonly NodeId[],
	bytes: Uint8Array,
): { readonly signer: NodeId; readonly fields: z.infer<typeof Payload> } | undefined {
	const payload = bytes.subarray(SIGNATURE_BYTES);
	const signed = Buffer.concat([SIGNING_PREFIX, payload]);
	const signer = keys.find((id) => verifier.verify(id, signed, bytes.subarray(0, SIGNATURE_BYTES)));
	if (signer === undefined || payload.length === 0) return undefined;
	const fields = fieldsOf(payload);
	return fields && { signer, fields };
}

/** Checks signatures, and remembers the results, because every poll sees the same settings again. */
export class CommandVerifier {
	readonly #identity: Identity;
	readonly #firstKey: NodeId;
	/** Null marks an invalid command. */
	#results = new WeakMap<Uint8Array, SignedCommand | null>();
	/** The key changes of the roster for which `#results` holds. */
	#keyChanges: Roster['keyChanges'];

	constructor(identity: Identity, firstKey: NodeId) {
		this.#identity = identity;
		this.#firstKey = firstKey;
	}

	/** Null unless an operator key has signed the command. A key that has since been removed counts too. */
	verify(bytes: Uint8Array, roster: Roster): SignedCommand | null {
		// A command can arrive before the roster that adds its key.
		if (roster.keyChanges !== this.#keyChanges) this.#results = new WeakMap();
		this.#keyChanges = roster.keyChanges;
		return this.#results.getOrInsertComputed(bytes, () => {
			const keys = [...operatorKeys(roster, this.#firstKey), ...removedKeys(roster)].map(({ id }) => id);
			const { signer, fields } = unseal(this.#identity, keys, bytes) ?? {};
			return signer && fields ? { ...fields, key: `${fields.name}/${fields.subject}`, signer, bytes } : null;
		});
	}
}
