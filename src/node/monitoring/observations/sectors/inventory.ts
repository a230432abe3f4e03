/** A chain node's copy of one storage node's index for one miner. */

import { isDeepStrictEqual } from 'node:util';
import { isDenied } from '../../../../adapters/native/storage/storage-texts.ts';
import { PAGE_SECTORS } from '../../../../codec/mesh/holdings-page.ts';
import { Bitfield } from '../../../../domain/bitfield.ts';
import { setBounded } from '../../../../domain/bounded-map.ts';
import { expected } from '../../../../domain/errors.ts';
import type { ActorId, NodeId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import type { PathSpeed } from '../../../../ports/vanilla.ts';
import type { ResponseOf } from '../../../base/messaging/fields.ts';
import type { Queries } from '../../../base/messaging/queries.ts';
import { forEachRun, pageOf, pageRange, runsOf } from '../../../proving/storage/pages.ts';
import { INVENTORY } from '../../../proving/storage/sector-queries.ts';
import type { StorageMember } from './members.ts';

/** Inventory responses per storage node and poll. The next poll fetches the rest. */
export const INVENTORY_RESPONSES = 64;
/** Per page. This covers the sectors that a miner's alarms name. */
const LOCATED_SECTORS = 128;

type Report = ResponseOf<typeof INVENTORY>;

export type Failure = Report['failed'][number];

interface CopyFailure {
	readonly cause: Failure['cause'] | 'denied' | undefined;
	/** Another path, whose outage kept the node from looking for a better copy. */
	readonly blocker?: string;
}

export interface Wanted {
	readonly miner: ActorId;
	/** False keeps the known speeds of a node that is polled. */
	readonly speeds: boolean;
	/** True also asks a node that has announced no change. */
	readonly fresh: boolean;
}

/** The latest list of each storage node. The inventories of its miners share the memory. */
const LISTS = new Map<NodeId, Report['paths']>();

export class Inventory {
	member: StorageMember;
	paths: Report['paths'] = [{ path: null, id: null, problem: null }];
	/** By path. Speeds change with every read, so they do not count as a change. */
	speeds: ReadonlyMap<string | null, PathSpeed | undefined> = new Map();
	failed: Report['failed'] = [];
	/** Why the node serves no sectors at all. */
	outage: string | null = null;
	/** The node may have sectors that it has not listed yet. */
	isListing = false;
	readonly #pages = new Map<number, Uint16Array>();
	/** By a page's runs and the offset. Every poll locates the sectors of each open alarm, and a search reads all runs. */
	readonly #located = new WeakMap<Uint16Array, Map<number, number[]>>();
	/** `run` is empty until the node has answered. Until then, and for release 0.1, its published holdings apply. */
	#cursor = { run: '', since: 0, digest: '' };
	/** The member's version when it last gave a whole answer. */
	#version: string | undefined;

	constructor(member: StorageMember) {
		this.member = member;
	}

	get hasAnswered(): boolean {
		return this.#cursor.run !== '';
	}

	/** The numbers of the pages that the node has reported. */
	pages(): number[] {
		return [...this.#pages.keys()];
	}

	runs(page: number): Uint16Array | undefined {
		if (!this.hasAnswered && !this.#pages.has(page)) {
			this.#pages.set(page, runsOf(this.member.listed?.intersect(pageRange(page)) ?? Bitfield.empty, 0));
		}
		return this.#pages.get(page);
	}

	/** The positions in `paths` of the sector's copies. */
	pathsOf(sector: number): readonly number[] {
		const [runs, offset] = [this.runs(pageOf(sector)), sector % PAGE_SECTORS];
		if (runs === undefined) return [];
		const located = this.#located.get(runs) ?? new Map<number, number[]>();
		const found = located.get(offset) ?? [];
		if (!located.has(offset))
			forEachRun(runs, (first, last, index) => first <= offset && offset <= last && found.push(index));
		setBounded(located, offset, found, LOCATED_SECTORS);
		this.#located.set(runs, located);
		return found;
	}

	/**
	 * Why the node cannot read its copy on `path`. `found` replaces the node's own record of failed checks. Released nodes
	 * send the worker's texts without a class, so they are classified here.
	 */
	failureOf(sector: number, path: string | null, found?: Pick<Failure, 'cause' | 'detail'>): CopyFailure {
		const { cause, detail = '' } = found ?? this.failed.find(({ sectors }) => sectors.has(sector)) ?? {};
		const outage = this.paths.find((one) => one.path === path)?.problem ?? null;
		// The search for another copy of a damaged sector ends at any path that hangs.
		const named = this.paths.find((one) => [' ', '/'].some((next) => detail.startsWith(`${one.path}${next}`)))?.path;
		if (isDenied(detail) || isDenied(outage ?? '')) return { cause: 'denied' };
		if (outage !== null) return { cause: 'unavailable' };
		return { cause, ...(cause === 'unavailable' && named && named !== path && { blocker: named }) };
	}

	/** Returns true if anything changed. */
	async poll(queries: Queries, wanted: Wanted, member: StorageMember, signal: AbortSignal): Promise<boolean> {
		const isCurrent = member.version !== undefined && member.version === this.#version;
		const isSame = member.name === this.member.name && member.hasProxy === this.member.hasProxy;
		if (isCurrent && member.reachable && isSame && !wanted.fresh) return false;
		this.#version = undefined;
		const facts = (): unknown => [this.paths, this.failed, this.outage, this.#cursor];
		const before = facts();
		const isRelisted = !this.hasAnswered && member.listed !== this.member.listed;
		if (isRelisted) this.#pages.clear();
		this.member = member;
		this.isListing &&= member.reachable;
		// A node that announces its changes is seldom asked, so each change brings its speeds along.
		const speeds = wanted.speeds || (member.version !== undefined && !isCurrent);
		this.outage = member.reachable
			? await this.#fetch(queries, { ...wanted, speeds }, signal)
			: 'the node is not connected';
		return isRelisted || !isSame || !isDeepStrictEqual(before, facts());
	}

	/** Returns the outage. */
	async #fetch(queries: Queries, wanted: Wanted, signal: AbortSignal): Promise<string | null> {
		const { version, mayNeedDial } = this.member;
		for (let asked = 0; asked < INVENTORY_RESPONSES; asked++) {
			const options = { signal, timeoutMs: limits.healthAskMs + (mayNeedDial ? limits.handshakeMs : 0) };
			const report = await queries
				.ask(this.member.id, INVENTORY, { miner: wanted.miner, speeds: wanted.speeds, ...this.#cursor }, options)
				.catch(expected);
			this.isListing = report instanceof Error ? report.code === 'storage-scanning' : report.listing === true;
			if (report instanceof Error) {
				if (report.code === 'query-unknown') return 'the node has no [storage] section';
				if (report.code === 'stream-timeout') return 'the node does not respond';
				// Published holdings include damaged sectors. Release 0.1, which resets the query, has nothing better.
				return this.hasAnswered || report.code === 'stream-reset' ? null : 'the node has not reported its sectors yet';
			}
			if (report.run !== this.#cursor.run) this.#pages.clear();
			for (const [page, bytes] of report.pages) {
				setBounded(this.#pages, page, new Uint16Array(new Uint8Array(bytes).buffer), limits.queryItems);
			}
			if (report.digest !== this.#cursor.digest) this.#setPaths(report.paths);
			this.#cursor = { run: report.run, since: report.revision, digest: report.digest ?? '' };
			const speeds = report.speeds ?? report.paths.map(({ speed }, position) => ({ position, speed }));
			if (wanted.speeds)
				this.speeds = new Map(speeds.map(({ position, speed }) => [this.paths[position]?.path ?? null, speed]));
			this.failed = report.failed;
			if (report.more) continue;
			this.#version = version;
			break;
		}
		return null;
	}

	#setPaths(listed: Report['paths']): void {
		const [paths, shared] = [listed.map(({ speed: _speed, ...path }) => path), LISTS.get(this.member.id)];
		this.paths = shared !== undefined && isDeepStrictEqual(shared, paths) ? shared : paths;
		setBounded(LISTS, this.member.id, this.paths, limits.rosterPeers);
	}
}
