/**
 * Typed values that a node replicates to every member. Each member has its own value for a type and a subject: for
 * example, each submitter publishes its `funds` for `f01000`.
 *
 * A value travels as CBOR in an extension statement, which is a signed key and value that the core stores, gossips and
 * syncs until it expires. So a feature can share data without a change to the core.
 */
import type { z } from 'zod';
import { decodeAnyCbor, encodeCbor, equalBytes } from '../../../codec/cbor.ts';
import type { Extension } from '../../../codec/mesh/extension.ts';
import type { Event } from '../../../core/api.ts';
import type { CoreReader } from '../../../core/reader.ts';
import { assert } from '../../../domain/errors.ts';
import { type Epoch, epoch, type NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Tasks } from '../runtime/tasks.ts';

export interface ValueType<T> {
	/** The key prefix, without a slash. An incompatible format needs a new name. */
	readonly name: string;
	/** Encodes and decodes the value. Objects must not be strict, so that a later release can add fields. */
	readonly schema: z.ZodType<T>;
	/** The lifetime of a statement. */
	readonly epochs: number;
	/** If true, the author renews the statement for as long as its process runs. */
	readonly renew: boolean;
}

/** Declares a value that lasts while its author runs, and for `epochs` after its last renewal. */
export function renewedValue<T>(name: string, epochs: number, schema: z.ZodType<T>): ValueType<T> {
	return { name, schema, epochs, renew: true };
}

/** Declares a value that ends `epochs` after it was published. */
export function expiringValue<T>(name: string, epochs: number, schema: z.ZodType<T>): ValueType<T> {
	return { name, schema, epochs, renew: false };
}

export interface SharedValue<T> {
	readonly author: NodeId;
	readonly subject: string;
	/** The author's epoch when it published or renewed the value, or -1 if it knew none. */
	readonly epoch: Epoch;
	readonly value: T;
}

interface OwnValue {
	readonly data: Uint8Array;
	readonly epochs: number;
	readonly publishedAt: number;
}

const RENEWAL_CHECK_MS = 1_000;
const RETRACTED = new Uint8Array();

export class SharedValues {
	readonly #core: CoreReader;
	readonly #enqueue: (event: Event) => void;
	readonly #toRenew = new Map<string, OwnValue>();
	/** The decoded value of each statement body, and the result of `list` for each array that the core has returned. */
	readonly #decodeCache = new WeakMap<object, unknown>();

	constructor(core: CoreReader, tasks: Pick<Tasks, 'onChange'>, enqueue: (event: Event) => void) {
		this.#core = core;
		this.#enqueue = enqueue;
		tasks.onChange('shared-values', RENEWAL_CHECK_MS, () => this.#renew());
	}

	/** Sets this node's value, which `list` returns after the next step. An unchanged renewed value is not sent again. */
	publish<T>({ name, schema, epochs, renew }: ValueType<T>, subject: string, value: T): void {
		const key = `${name}/${subject}`;
		const data = encodeCbor(schema.encode(value));
		assert(/^[!-~]+$/.test(key) && key.length <= limits.extensionKeyChars, 'an extension key is short ASCII');
		assert(data.length <= limits.extensionBytes, 'a shared value fits in one statement');
		if (equalBytes(data, this.#toRenew.get(key)?.data ?? RETRACTED)) return;
		const sent = this.#send(key, data, epochs);
		if (renew) this.#toRenew.set(key, sent);
	}

	/**
	 * Sets a value that may need several statements, and retracts the pages that it no longer needs. The first page has
	 * the plain subject, and the others `subject/001` and so on. So `list` returns an author's pages in their order.
	 */
	publishPages<T>(type: ValueType<T>, subject: string, pages: readonly T[]): void {
		const subjects = pages.map((_, i) => (i === 0 ? subject : `${subject}/${String(i).padStart(3, '0')}`));
		for (const [i, page] of pages.entries()) this.publish(type, subjects[i] as string, page);
		const own = this.list(type).filter(
			(one) => one.author === this.#core.self && one.subject.startsWith(`${subject}/`),
		);
		for (const page of own) if (!subjects.includes(page.subject)) this.retract(type, page.subject);
	}

	/** The key counts towards the author's quota until its statement expires. */
	retract<T>({ name, epochs }: ValueType<T>, subject: string): void {
		this.#toRenew.delete(`${name}/${subject}`);
		this.#send(`${name}/${subject}`, RETRACTED, epochs);
	}

	/** Returns the valid values of all members, including this node. The caller checks each author's role. */
	list<T>({ name, schema }: ValueType<T>): readonly SharedValue<T>[] {
		const prefix = `${name}/`;
		const statements = this.#core.extensions(prefix);
		const cached = this.#decodeCache.get(statements) as readonly SharedValue<T>[] | undefined;
		if (cached !== undefined) return cached;
		const values = statements.flatMap(({ from: author, epoch, body }) => {
			const value = this.#valueOf(schema, body);
			return value === undefined ? [] : [{ author, subject: body.key.slice(prefix.length), epoch, value }];
		});
		this.#decodeCache.set(statements, values);
		return values;
	}

	/** The author's value without a subject, unless an earlier run of the author published it. */
	ofRunning<T>({ name, schema }: ValueType<T>, author: NodeId): T | undefined {
		const body = this.#core.currentExtension(author, `${name}/`);
		return body && this.#valueOf(schema, body);
	}

	#valueOf<T>(schema: z.ZodType<T>, body: Extension): T | undefined {
		return this.#decodeCache.getOrInsertComputed(body, () => decode(schema, body.data)) as T | undefined;
	}

	#send(key: string, data: Uint8Array, epochs: number): OwnValue {
		const publishedAt = this.#core.epoch();
		this.#enqueue({ type: 'publish-extension', key, data, expires: epoch(publishedAt + epochs + 1) });
		return { data, epochs, publishedAt };
	}

	/**
	 * Sends each value again after half of its lifetime. This also covers a value that was published before this node
	 * knew the epoch, and that peers therefore took as expired.
	 */
	#renew(): void {
		const now = this.#core.epoch();
		for (const [key, { data, epochs, publishedAt }] of this.#toRenew) {
			if (now - publishedAt >= epochs / 2) this.#toRenew.set(key, this.#send(key, data, epochs));
		}
	}
}

/** Returns undefined for a retracted or malformed value. */
function decode<T>(schema: z.ZodType<T>, data: Uint8Array): T | undefined {
	try {
		return schema.parse(decodeAnyCbor(data, limits.extensionBytes, 'shared value'));
	} catch {
		return undefined;
	}
}
