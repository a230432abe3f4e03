/** Implements `Store` with LevelDB. Each batch is one atomic, synced write. LevelDB's lock excludes other processes. */
import { mkdir, statfs } from 'node:fs/promises';
import { Level } from 'level';
import { assert } from '../../domain/errors.ts';
import type { NodeId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { Store, Write } from '../../ports/store.ts';
import { foreignError, schemaError, storeError, storeFull } from './errors.ts';

/** Maximum store key size. The longest key (prefix, address and nonce) is under 120 characters. */
const STORE_KEY_BYTES = 256;
/** Free space needed to reopen a failed store. LevelDB rewrites its 4 MiB log into tables, at worst twice. */
const STORE_RECOVERY_BYTES = 16 * 1024 * 1024;
/** Increment when the meaning of keys or values changes. A store with another schema is rejected. */
export const STORE_SCHEMA = '1';
/** These sort before all printable keys, so `entries` never returns them. */
const SCHEMA_KEY = '\u0000schema';
const OWNER_KEY = '\u0000owner';
const FIRST_KEY = ' ';
const AFTER_ASCII = '\uffff';
const PRINTABLE = /^[\x20-\x7e]+$/;

/**
 * Creates `folder` if needed. The store records its `owner`, because its sequence numbers belong to one identity.
 * Rejects with `store-locked`, `store-schema`, `store-foreign`, `store-full`, `store-io` or `store-corrupt`.
 */
export async function openStore(folder: string, owner: NodeId): Promise<Store> {
	const database = new Level<string, Uint8Array>(folder, { keyEncoding: 'utf8', valueEncoding: 'view' });
	try {
		await mkdir(folder, { recursive: true, mode: 0o700 });
		await database.open();
		const schema = await readOrWrite(database, SCHEMA_KEY, STORE_SCHEMA);
		if (schema !== STORE_SCHEMA) throw schemaError(folder, schema, STORE_SCHEMA);
		const found = await readOrWrite(database, OWNER_KEY, owner);
		if (found !== owner) throw foreignError(folder, found, owner);
		// Read every table now, so that corruption shows at startup and not during a deadline.
		for await (const _ of database.keys());
	} catch (error) {
		await database.close();
		throw storeError(folder, error);
	}
	return new LevelStore(folder, database);
}

type Database = Level<string, Uint8Array>;

async function readOrWrite(database: Database, key: string, wanted: string): Promise<string> {
	const found = await database.get(key);
	if (found !== undefined) return Buffer.from(found).toString();
	await database.batch([{ type: 'put', key, value: Buffer.from(wanted) }], { sync: true });
	return wanted;
}

class LevelStore implements Store {
	readonly #folder: string;
	readonly #database: Database;
	/** The tail of the write queue, which serializes batches and reopening. */
	#tail: Promise<void> = Promise.resolve();
	/** Reads wait for this while the database reopens. */
	#opening: Promise<void> = Promise.resolve();
	/** After a failed write, LevelDB rejects all writes until it is reopened. */
	#damaged = false;

	constructor(folder: string, database: Database) {
		this.#folder = folder;
		this.#database = database;
	}

	async get(key: string): Promise<Uint8Array | undefined> {
		checkKey(key);
		return this.#guard(async () => {
			await this.#opening;
			return this.#database.get(key);
		});
	}

	async *entries(prefix: string): AsyncIterable<readonly [key: string, value: Uint8Array]> {
		const range = { gte: prefix === '' ? FIRST_KEY : prefix, lt: prefix + AFTER_ASCII };
		try {
			await this.#opening;
			for await (const entry of this.#database.iterator(range)) yield entry;
		} catch (error) {
			throw storeError(this.#folder, error);
		}
	}

	write(batch: readonly Write[]): Promise<void> {
		for (const item of batch) {
			checkKey(item.key);
			assert(item.type === 'del' || item.value.length <= limits.storeValueBytes, `value of ${item.key} is too long`);
		}
		const turn = this.#tail.then(() => this.#guard(() => this.#apply(batch)));
		// The caller receives the error, and the queue continues.
		this.#tail = turn.catch(() => undefined);
		return turn;
	}

	async close(): Promise<void> {
		await this.#tail;
		await this.#guard(() => this.#database.close());
	}

	async #apply(batch: readonly Write[]): Promise<void> {
		if (this.#damaged) await this.#recover();
		try {
			await this.#database.batch([...batch], { sync: true });
		} catch (error) {
			this.#damaged = true;
			throw error;
		}
	}

	/** Reopens the database. That needs free space, so on a full disk the database stays open for reads. */
	async #recover(): Promise<void> {
		const disk = await statfs(this.#folder);
		if (disk.bavail * disk.bsize < STORE_RECOVERY_BYTES) throw storeFull(this.#folder);
		const opening = this.#database.close().then(() => this.#database.open());
		// If reopening fails, waiting readers get an error from the closed database.
		this.#opening = opening.catch(() => undefined);
		await opening;
		this.#damaged = false;
	}

	async #guard<T>(run: () => Promise<T>): Promise<T> {
		try {
			return await run();
		} catch (error) {
			throw storeError(this.#folder, error);
		}
	}
}

function checkKey(key: string): void {
	assert(PRINTABLE.test(key) && key.length <= STORE_KEY_BYTES, `store key ${JSON.stringify(key)}`);
}
