/**
 * Finds the sectors that a `sectors give-up` request means. It starts from the named sectors, or else from all
 * unreadable ones. An undo starts from those that are given up. The request's deadline, node and path then narrow them
 * down.
 */
import { minerAddress } from '../../../codec/chain/address.ts';
import type { CoreReader } from '../../../core/reader.ts';
import { Bitfield, unionOf } from '../../../domain/bitfield.ts';
import { chunksOf } from '../../../domain/collections/chunks.ts';
import { PosterError } from '../../../domain/errors.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { placeText, rangesText } from '../../monitoring/observations/sectors/alarms/text.ts';
import type { HealthMonitor } from '../../monitoring/observations/sectors/monitor.ts';
import type { SectorLocation } from '../../monitoring/observations/sectors/reports/reports.ts';
import { LOCATE, SELECT } from '../../monitoring/observations/sectors/wire.ts';
import type { GiveUpRequest } from './api.ts';
import { heldDeadlines, standingGiveUps } from './reports.ts';

export interface SelectionParts {
	readonly core: Pick<CoreReader, 'heldProofs' | 'giveUps' | 'members'>;
	readonly health: Pick<HealthMonitor, 'ask'>;
}

export interface Selection {
	readonly sectors: Bitfield;
	/** How many of them have a usable copy. */
	readonly readable: number;
}

/** Rejects with `give-up-nothing`, `unknown-sector`, `unknown-node` or `chain-…`. */
export async function select(parts: SelectionParts, miner: ActorId, request: GiveUpRequest): Promise<Selection> {
	const { undo, deadline, path } = request;
	const node = request.node === undefined ? undefined : nodeName(parts, request.node);
	const named = request.sectors && Bitfield.ofRuns(request.sectors.map(([start, last]) => ({ start, end: last + 1 })));
	const candidates = undo ? givenUp(parts, miner, named) : (named ?? (await unreadable(parts, miner, deadline)));
	const isFiltered = deadline !== undefined || node !== undefined || path !== undefined;
	// An undo must also work while no chain node answers.
	if (undo && !isFiltered && candidates.size > 0) return { sectors: candidates, readable: 0 };
	const located = await locate(parts, miner, candidates);
	if (!undo) requireLive(miner, located);
	const isAtPlace = (copy: SectorLocation['holders'][number]): boolean =>
		(node === undefined || node === copy.node) && (path === undefined || trimmed(path) === trimmed(copy.path ?? ''));
	// No proof waits for a sector that is already faulty, so there is nothing to give up.
	const eligible = located.filter(({ state }) => undo || state !== 'faulty');
	const chosen = eligible
		.filter((sector) => deadline === undefined || deadline === sector.deadline)
		.filter(({ holders }) => (node === undefined && path === undefined) || holders.some(isAtPlace));
	if (chosen.length === 0) throw nothingSelected(miner, request, eligible);
	const readable = chosen.filter(({ copies }) => copies > 0).length;
	return { sectors: Bitfield.of(chosen.map(({ sector }) => sector)), readable };
}

function givenUp({ core }: SelectionParts, miner: ActorId, named: Bitfield | undefined): Bitfield {
	const all = unionOf(standingGiveUps(core, miner).map(({ sectors }) => sectors));
	return named === undefined ? all : all.intersect(named);
}

/** The sectors that have no usable copy, and those that a held proof skips whatever the index says. */
async function unreadable(parts: SelectionParts, miner: ActorId, only: number | undefined): Promise<Bitfield> {
	const ask = (deadline: number | undefined) =>
		parts.health.ask(SELECT, { miner, filter: 'no-holder', ...(deadline !== undefined && { deadline }) });
	let all = Bitfield.empty;
	for (const { deadline, count, sectors } of await ask(only)) {
		// One answer lists a limited number of sectors. If a deadline's list was cut, ask for that deadline alone.
		const rows = sectors.length < count && only === undefined ? await ask(deadline) : [{ sectors }];
		all = all.union(Bitfield.of(rows.flatMap((row) => row.sectors)));
	}
	const held = heldDeadlines(parts.core.heldProofs()).filter((one) => one.miner === miner);
	return held.reduce((sum, { sectors }) => sum.union(sectors), all);
}

async function locate({ health }: SelectionParts, miner: ActorId, set: Bitfield): Promise<readonly SectorLocation[]> {
	const found: SectorLocation[] = [];
	for (const sectors of chunksOf([...set], limits.sectorsLocated)) {
		found.push(...(await health.ask(LOCATE, { miner, sectors })));
	}
	return found;
}

function requireLive(miner: ActorId, located: readonly SectorLocation[]): void {
	const dead = located.filter(({ state }) => state === 'unknown' || state === 'terminated').map(({ sector }) => sector);
	if (dead.length === 0) return;
	const address = minerAddress(miner);
	const list = rangesText(dead.slice(0, limits.sectorsNamed), dead.length);
	throw new PosterError('unknown-sector', `${address} has no live sector ${list}`, {
		advice: `Nothing was changed. \`poster-node sectors --miner ${address} --no-holder\` lists the unreadable sectors.`,
	});
}

function nodeName({ core }: SelectionParts, wanted: string): string {
	const members = core.members('storage');
	const member = members.find(({ id, name }) => id === wanted || name === wanted);
	if (member !== undefined) return member.name;
	throw new PosterError('unknown-node', 'the roster has no storage node with that name or id', {
		advice: `Its storage nodes are: ${members.map(({ name }) => name).join(', ')}`,
	});
}

function nothingSelected(miner: ActorId, request: GiveUpRequest, others: readonly SectorLocation[]): PosterError {
	const address = minerAddress(miner);
	const kind = request.undo ? 'is given up' : 'is unreadable and not yet faulty';
	const places = [...new Set(others.flatMap(({ holders }) => holders.map(placeText)))].slice(0, limits.sectorsNamed);
	const hint = places.length > 0 ? `Other such sectors were last seen at ${places.join(', ')}. ` : '';
	return new PosterError('give-up-nothing', `no selected sector of ${address} ${kind}`, {
		advice: `Nothing was changed. ${hint}\`poster-node sectors give-up --miner ${address}\` lists what is held and given up.`,
	});
}

function trimmed(path: string): string {
	return path.replace(/(?<=.)\/+$/, '');
}
