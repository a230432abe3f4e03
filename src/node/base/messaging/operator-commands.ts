/**
 * Delivers the operator's commands to every member, and applies them (signed-commands.ts has the format).
 *
 * The CLI signs a command and posts it to its node. `submit` applies it there and sends it to the other members. A
 * one-time command, such as the reset of a claim, ends there. A durable command, such as a miner's mode, is called a
 * setting, and is kept in three places:
 *
 *     a shared value    from which a member that was down learns it
 *     the store         from which a restarted node loads it
 *     a file            which outlives a lost store
 *
 * Invariant: of the settings with one name and subject, that with the highest version is in force. The version is
 * usually the time of the signing.
 *
 * The exception is a setting whose key the operator has removed since. A node that has it keeps it in force, but no
 * longer passes it on. Any setting that a current key has signed replaces it, whatever its version.
 */
import { z } from 'zod';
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
import { isOperatorKey } from '../home/operator-keys.ts';
import type { Tasks } from '../runtime/tasks.ts';
import { bytes as Bytes } from './bounds.ts';
import { query } from './fields.ts';
import type { Queries } from './queries.ts';
import type { SettingsFile } from './settings-file.ts';
import { renewedValue, type SharedValues } from './shared-values.ts';
import { CommandVerifier, type OperatorCommand, type SignedCommand } from './signed-commands.ts';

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

/** Any member may deliver a command, because the signature authorizes it. */
export const COMMAND = query('operator', 'members', Bytes, z.null());
const SETTING = renewedValue('operator', limits.operationsEpochs, Bytes);
const STORE_PREFIX = 'operator/';
/** Holds `#lastOneTimeVersion`. No setting has this key. */
const LAST_KEY = `${STORE_PREFIX}last`;

export class OperatorCommands {
	readonly #parts: Parts;
	/** A handler returns false if it cannot read the value. */
	readonly #handlers = new Map<string, (command: SignedCommand) => boolean>();
	/** The settings in force, by `name/subject`. */
	readonly #settings = new Map<string, SignedCommand>();
	readonly #verifier: CommandVerifier;
	/** Settings that no member's statement carried at the last poll. */
	#unpublished: readonly SignedCommand[] = [];
	/** The version of the newest command that is not durable. */
	#lastOneTimeVersion = -1;
	/** An earlier run learned the settings, so this one does not depend on reaching a peer. */
	#wasLearnedBefore = false;
	/** This run has synced with the mesh, and has applied the settings that the others hold. */
	#isLearned = false;
	readonly #learned = Promise.withResolvers<void>();
	/** The settings in the file. Undefined until this run has written it. */
	#settingsInFile: readonly SignedCommand[] | undefined;

	/** Loads the settings from the store and the file, and starts to receive commands and shared settings. */
	static async open(parts: Parts): Promise<OperatorCommands> {
		const commands = new OperatorCommands(parts);
		await commands.#load();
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
		this.#verifier = new CommandVerifier(parts.identity, parts.operatorId);
	}

	async #load(): Promise<void> {
		const { store, file, core, identity } = this.#parts;
		for await (const [key, bytes] of store.entries(STORE_PREFIX)) {
			if (key === LAST_KEY) this.#lastOneTimeVersion = Number(Buffer.from(bytes).toString()) || 0;
			const setting = this.#verify(bytes);
			if (setting !== null) this.#settings.set(setting.key, setting);
		}
		const inFile = await file.read();
		for (const setting of (inFile ?? []).flatMap((bytes) => this.#verify(bytes) ?? [])) {
			if (this.#outranksStored(setting)) this.#settings.set(setting.key, setting);
		}
		// The file is written once the settings are learned. A home of release 0.2 has none, but its store holds the
		// statements of peers if it has met them.
		const hasMetPeers = core.extensions('').some(({ from }) => from !== identity.id);
		this.#wasLearnedBefore = inFile !== undefined || hasMetPeers;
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
		const handler = ({ value, subject }: SignedCommand): boolean => {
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

	/** Applies and stores a command, unless a newer one is known. The same setting may arrive twice. */
	async #accept(bytes: Uint8Array): Promise<SignedCommand> {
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

	#hasCurrentSigner({ signer }: SignedCommand): boolean {
		return isOperatorKey(this.#parts.roster(), this.#parts.operatorId, signer);
	}

	/** The version that a new setting must exceed. It is -1 without a setting, and for one of a removed key. */
	#versionInForce(key: string): number {
		const setting = this.#settings.get(key);
		return setting !== undefined && this.#hasCurrentSigner(setting) ? setting.version : -1;
	}

	#outranksStored(setting: SignedCommand): boolean {
		const stored = this.#settings.get(setting.key);
		if (stored === undefined) return true;
		if (this.#hasCurrentSigner(setting) !== this.#hasCurrentSigner(stored)) return this.#hasCurrentSigner(setting);
		return setting.version > stored.version;
	}

	#verify(bytes: Uint8Array): SignedCommand | null {
		return this.#verifier.verify(bytes, this.#parts.roster());
	}

	/** Brings this node's settings and the shared values into line with each other. */
	async #poll(): Promise<void> {
		const { values, core } = this.#parts;
		const hasSynced = core.hasSynced(this.#wasLearnedBefore);
		const published = values
			.list(SETTING)
			.flatMap(({ value }) => this.#verify(value) ?? [])
			.filter((setting) => this.#hasCurrentSigner(setting));
		const newestFirst = published.toSorted((a, b) => b.version - a.version);
		// `#adopt` applies a setting at once, and only its storing is awaited below.
		const adopted = Promise.all(newestFirst.map((setting) => this.#adopt(setting)));
		this.#publishMissing(published);
		await adopted;
		if (!hasSynced) return;
		this.#isLearned = true;
		this.#learned.resolve();
		await this.#save();
	}

	/** Accepts a published setting that is newer than ours. */
	async #adopt({ key, version, durable, bytes }: SignedCommand): Promise<void> {
		if (!durable || version <= this.#versionInForce(key)) return;
		await this.#accept(bytes).catch((error: unknown) =>
			this.#parts.log.warn({ error, code: expected(error).code }, 'cannot adopt an operator setting'),
		);
	}

	/**
	 * A setting's shared value vanishes when it expires, or when its author is removed. This node then publishes it. It
	 * waits for one poll, because a new command can arrive just before its shared value.
	 */
	#publishMissing(published: readonly SignedCommand[]): void {
		const isPublished = (setting: SignedCommand): boolean =>
			published.some(({ key, version }) => key === setting.key && version === setting.version);
		const missing = [...this.#settings.values()].filter((one) => this.#hasCurrentSigner(one) && !isPublished(one));
		for (const setting of missing) {
			if (this.#unpublished.includes(setting)) this.#parts.values.publish(SETTING, setting.key, setting.bytes);
		}
		this.#unpublished = missing;
	}

	async #save(): Promise<void> {
		const settings = [...this.#settings.values()];
		const inFile = this.#settingsInFile;
		if (inFile !== undefined && settings.every((setting) => inFile.includes(setting))) return;
		await this.#parts.file.write(settings.map(({ bytes }) => bytes));
		this.#settingsInFile = settings;
	}
}
