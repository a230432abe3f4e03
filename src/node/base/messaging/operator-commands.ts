/**
 * Commands that an operator key signs and that every member verifies and applies.
 *
 * The CLI signs a command and posts it to its node, whose `submit` applies it and sends it to the other members. A
 * durable command, such as a miner's mode, is called a setting. It is also published as a shared value, from which a
 * member that was down learns it later. Each node saves the settings in its store, and in a file that outlives a lost
 * store.
 *
 * Every command has a version, usually the time of its signing. Of two settings with the same name and subject, the
 * higher version wins.
 */
import { z } from 'zod';
import { decodeCbor, encodeCbor } from '../../../codec/cbor.ts';
import type { CoreReader } from '../../../core/reader.ts';
import { expected, PosterError } from '../../../domain/errors.ts';
import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Roster } from '../../../domain/roster.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Identity } from '../../../ports/identity.ts';
import type { Log } from '../../../ports/log.ts';
import { mapAtOnce } from '../../../ports/semaphore.ts';
import type { Store } from '../../../ports/store.ts';
import { isOperatorKey, operatorKeys, removedKeys } from '../home/operator-keys.ts';
import type { Tasks } from '../runtime/tasks.ts';
import { bytes as Bytes } from './bounds.ts';
import type { Queries, Query } from './queries.ts';
import type { SettingsFile } from './settings-file.ts';
import type { SharedValues, ValueType } from './shared-values.ts';

export interface OperatorCommand<T> {
	readonly name: string;
	readonly schema: z.ZodType<T>;
	/**
	 * A durable command is a setting: members store the newest value for each subject, and absent members receive it
	 * later. Any other command reaches only the members that are up, and applies once.
	 */
	readonly durable: boolean;
}

/** Member names. */
export interface Delivery {
	readonly applied: readonly string[];
	readonly unreached: readonly string[];
}

interface Parts {
	readonly identity: Identity;
	readonly operatorId: NodeId;
	readonly store: Store;
	readonly file: SettingsFile;
	readonly core: Pick<CoreReader, 'hasSynced' | 'members' | 'extensions'>;
	readonly clock: Clock;
	readonly log: Log;
	readonly tasks: Tasks;
	readonly values: Pick<SharedValues, 'list' | 'publish'>;
	readonly queries: Queries;
	readonly roster: () => Roster;
}

const word = z.string().regex(/^[\w.-]{0,48}$/);
/** `subject` is what the command applies to, such as a miner. */
const Payload = z.object({ name: word, subject: word, version: z.int(), durable: z.boolean(), value: z.unknown() });
type Verified = z.infer<typeof Payload> & { readonly key: string; readonly signer: NodeId; readonly bytes: Uint8Array };

/** Any member may deliver a command, because the signature authorizes it. */
export const COMMAND: Query<Uint8Array, null> = {
	name: 'operator',
	callers: 'members',
	request: Bytes,
	response: z.null(),
};
const SETTING: ValueType<Uint8Array> = {
	name: 'operator',
	schema: Bytes,
	epochs: limits.operationsEpochs,
	renew: true,
};
const STORE_PREFIX = 'operator/';
/** Holds `#lastOneTimeVersion`. No setting has this key, and release 0.2 skips the entry because it is unsigned. */
const LAST_KEY = `${STORE_PREFIX}last`;
const SIGNING_PREFIX = Buffer.from('poster-node/operator/1\0');
const SIGNATURE_BYTES = 64;

/** Returns the signature followed by the payload. */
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
	const fields = Payload.safeParse(decodeCbor(payload, limits.queryBytes, 'command')).data;
	return fields && { signer, fields };
}

/**
 * The operator may remove the key that signed a setting. A node that has the setting keeps it in force, but no longer
 * passes it on. Any setting that a current key has signed replaces it, whatever its version.
 */
export class OperatorCommands {
	readonly #parts: Parts;
	/** A handler returns false if it cannot read the value. */
	readonly #handlers = new Map<string, (command: Verified) => boolean>();
	/** The settings in force, by `name/subject`. */
	readonly #settings = new Map<string, Verified>();
	/** Caches the signature checks. Null marks an invalid command. */
	#verifyCache = new WeakMap<Uint8Array, Verified | null>();
	/** The key changes for which `#verifyCache` holds. */
	#cachedKeyChanges: Roster['keyChanges'];
	/** Settings that no member's statement carried at the last poll. */
	#unpublished: readonly Verified[] = [];
	/** The version of the newest command that is not durable. */
	#lastOneTimeVersion = -1;
	/** An earlier run learned the settings, so this one does not depend on reaching a peer. */
	#wasLearnedBefore = false;
	#isLearned = false;
	readonly #learned = Promise.withResolvers<void>();
	/** The settings in the file. Undefined until this run has written it. */
	#settingsInFile: readonly Verified[] | undefined;

	/** Loads the settings from the store and the file, and starts to receive commands and shared settings. */
	static async open(parts: Parts): Promise<OperatorCommands> {
		const commands = new OperatorCommands(parts);
		for await (const [key, bytes] of parts.store.entries(STORE_PREFIX)) {
			if (key === LAST_KEY) commands.#lastOneTimeVersion = Number(Buffer.from(bytes).toString()) || 0;
			const setting = commands.#verify(bytes);
			if (setting !== null) commands.#settings.set(setting.key, setting);
		}
		const saved = await parts.file.read();
		// Release 0.2 kept no file. Its store holds the statements of peers if it has met them.
		const hasMetPeers = parts.core.extensions('').some(({ from }) => from !== parts.identity.id);
		commands.#wasLearnedBefore = saved !== undefined || hasMetPeers;
		for (const setting of (saved ?? []).flatMap((bytes) => commands.#verify(bytes) ?? [])) {
			if (commands.#outranksStored(setting)) commands.#settings.set(setting.key, setting);
		}
		parts.queries.handle(COMMAND, async (bytes) => {
			await commands.#accept(bytes);
			return null;
		});
		const isWaiting = (): boolean => !commands.#isLearned || commands.#unpublished.length > 0;
		parts.tasks.onChange('operator-settings', limits.operationsPollMs, () => commands.#poll(), isWaiting);
		return commands;
	}

	private constructor(parts: Parts) {
		this.#parts = parts;
	}

	/** Resolves when the settings that peers hold have been applied. Until then, a setting may be missing or outdated. */
	get known(): Promise<void> {
		return this.#learned.promise;
	}

	/** The signed settings in force. Undefined until they are known. */
	get settings(): readonly Uint8Array[] | undefined {
		return this.#isLearned ? [...this.#settings.values()].map(({ bytes }) => bytes) : undefined;
	}

	/** Calls `apply` now for each stored setting, and later for each new command. */
	handle<T>({ name, schema }: OperatorCommand<T>, apply: (value: T, subject: string) => void): void {
		const handler = ({ value, subject }: Verified): boolean => {
			const parsed = schema.safeParse(value);
			if (parsed.success) apply(parsed.data, subject);
			return parsed.success;
		};
		this.#handlers.set(name, handler);
		for (const setting of this.#settings.values()) if (setting.name === name) handler(setting);
	}

	/** The wall time orders commands from different machines. A clock that was set back must not make one obsolete. */
	nextVersion(): number {
		return Math.max(
			this.#parts.clock.wallMs(),
			this.#lastOneTimeVersion + 1,
			...this.#settings.keys().map((key) => this.#versionInForce(key) + 1),
		);
	}

	/** Applies the command here and then on the other members. Rejects `operator-…` and `store-…`. */
	async submit(bytes: Uint8Array): Promise<Delivery> {
		const { clock, core, values, queries } = this.#parts;
		const { durable, key } = await this.#accept(bytes);
		if (durable) values.publish(SETTING, key, bytes);
		// Each member may need a handshake. Those that are down come last, so that they do not use up the time.
		const members = core.members().toSorted((a, b) => Number(b.isUp) - Number(a.isUp));
		const endMs = clock.now() + limits.operatorAnswerMs;
		const answers = await mapAtOnce(members, limits.fullMeshPeers, async ({ id, self }) => {
			if (self) return true;
			const timeoutMs = endMs - clock.now();
			if (timeoutMs <= 0) return false;
			const errorOrNull = await queries.ask(id, COMMAND, bytes, { timeoutMs }).catch(expected);
			return errorOrNull === null;
		});
		const names = (isApplied: boolean): string[] =>
			members.flatMap(({ name }, i) => (answers[i] === isApplied ? [name] : [])).sort();
		return { applied: names(true), unreached: names(false) };
	}

	async #accept(bytes: Uint8Array): Promise<Verified> {
		const command = this.#verify(bytes);
		if (command === null || !this.#hasCurrentSigner(command)) {
			throw new PosterError('operator-signature', 'the command is not signed by a current operator key of this mesh', {
				advice: 'Sign it with one of the keys that `poster-node roster operator list` shows.',
			});
		}
		const { name, subject, key, version, durable } = command;
		const newestVersion = durable ? this.#versionInForce(key) : this.#lastOneTimeVersion;
		if (durable && version === newestVersion) return command;
		if (version <= newestVersion) {
			throw new PosterError('operator-older', `the ${name} command is not the newest`, {
				advice: 'Repeat the command.',
			});
		}
		if (durable) this.#settings.set(key, command);
		else this.#lastOneTimeVersion = version;
		this.#parts.tasks.changed();
		// Apply before storing, so that a full disk cannot keep an old setting in force. A setting without a handler is no
		// error, because `handle` applies the stored ones later.
		const isApplied = this.#handlers.get(name)?.(command) ?? durable;
		const entry = durable
			? { key: STORE_PREFIX + key, value: bytes }
			: { key: LAST_KEY, value: Buffer.from(`${version}`) };
		await this.#parts.store.write([{ type: 'put', ...entry }]);
		if (!isApplied) {
			throw new PosterError('operator-unknown', `the node does not understand the ${name} command`, {
				advice: 'Restart the node with the release that is installed.',
			});
		}
		this.#parts.log.info({ command: name, subject }, 'applied an operator command');
		return command;
	}

	#hasCurrentSigner({ signer }: Verified): boolean {
		return isOperatorKey(this.#parts.roster(), this.#parts.operatorId, signer);
	}

	#versionInForce(key: string): number {
		const setting = this.#settings.get(key);
		return setting !== undefined && this.#hasCurrentSigner(setting) ? setting.version : -1;
	}

	#outranksStored(setting: Verified): boolean {
		const stored = this.#settings.get(setting.key);
		if (stored === undefined) return true;
		if (this.#hasCurrentSigner(setting) !== this.#hasCurrentSigner(stored)) return this.#hasCurrentSigner(setting);
		return setting.version > stored.version;
	}

	/** Null unless an operator key has signed the command. A key that has since been removed counts too. */
	#verify(bytes: Uint8Array): Verified | null {
		const { identity, operatorId } = this.#parts;
		const roster = this.#parts.roster();
		// A command can arrive before the roster that adds its key.
		if (roster.keyChanges !== this.#cachedKeyChanges) this.#verifyCache = new WeakMap();
		this.#cachedKeyChanges = roster.keyChanges;
		const cached = this.#verifyCache.get(bytes);
		if (cached !== undefined) return cached;
		const keys = [...operatorKeys(roster, operatorId), ...removedKeys(roster)].map(({ id }) => id);
		const { signer, fields } = unseal(identity, keys, bytes) ?? {};
		const command = signer && fields ? { ...fields, key: `${fields.name}/${fields.subject}`, signer, bytes } : null;
		this.#verifyCache.set(bytes, command);
		return command;
	}

	/** Adopts newer settings. Publishes a setting again if its statement has expired or its author was removed. */
	async #poll(): Promise<void> {
		const { values, log, core } = this.#parts;
		const hasSynced = core.hasSynced(this.#wasLearnedBefore);
		const published = values
			.list(SETTING)
			.flatMap(({ value }) => this.#verify(value) ?? [])
			.filter((setting) => this.#hasCurrentSigner(setting));
		const adopt = async ({ key, version, durable, bytes }: Verified): Promise<void> => {
			if (!durable || version <= this.#versionInForce(key)) return;
			await this.#accept(bytes).catch((error: unknown) =>
				log.warn({ error, code: expected(error).code }, 'cannot adopt an operator setting'),
			);
		};
		const adopted = Promise.all(published.sort((a, b) => b.version - a.version).map(adopt));
		const isPublished = (setting: Verified): boolean =>
			published.some(({ key, version }) => key === setting.key && version === setting.version);
		const publishable = [...this.#settings.values()].filter((setting) => this.#hasCurrentSigner(setting));
		const unpublished = publishable.filter((setting) => !isPublished(setting));
		// Wait for one poll, because a command can arrive just before its statement.
		for (const setting of unpublished) {
			if (this.#unpublished.includes(setting)) values.publish(SETTING, setting.key, setting.bytes);
		}
		this.#unpublished = unpublished;
		await adopted;
		if (!hasSynced) return;
		this.#isLearned = true;
		this.#learned.resolve();
		await this.#save();
	}

	async #save(): Promise<void> {
		const settings = [...this.#settings.values()];
		const inFile = this.#settingsInFile;
		if (inFile !== undefined && settings.every((setting) => inFile.includes(setting))) return;
		await this.#parts.file.write(settings.map(({ bytes }) => bytes));
		this.#settingsInFile = settings;
	}
}
