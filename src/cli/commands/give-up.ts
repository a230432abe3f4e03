/** `sectors give-up` lists, makes or undoes the decision not to wait for lost sectors. */

import { minerAddress } from '../../codec/address.ts';
import { limits } from '../../domain/limits.ts';
import type { GiveUpList, GiveUpResult } from '../../node/operations/give-up/api.ts';
import { connectControl } from '../control-client.ts';
import { printResult } from '../output.ts';
import { renderGiveUp, renderGiveUpList } from '../render/give-up.ts';
import type { MinerOptions } from './deadlines.ts';

interface GiveUpOptions extends MinerOptions {
	readonly deadline?: number;
	readonly node?: string;
	readonly path?: string;
	readonly undo?: boolean;
	readonly dryRun?: boolean;
}

export async function giveUp(options: GiveUpOptions, ranges: readonly (readonly [number, number])[]): Promise<void> {
	const { home, json, miner, deadline, node, path, undo, dryRun } = options;
	const client = await connectControl(home);
	const sectors = ranges.length > 0 ? ranges : undefined;
	if ((sectors ?? deadline ?? node ?? path ?? undo) === undefined) {
		const all = await client.get<GiveUpList>('/sectors/give-up');
		const isShown = (row: { readonly miner: string }): boolean =>
			miner === undefined || row.miner === minerAddress(miner);
		const list = { ...all, givenUp: all.givenUp.filter(isShown), held: all.held.filter(isShown) };
		return printResult(json, list, () => renderGiveUpList(list));
	}
	const body = { miner, sectors, deadline, node, path, undo, dryRun };
	const result = await client.post<GiveUpResult>('/sectors/give-up', body, limits.computeStartMs);
	printResult(json, result, () => renderGiveUp(result));
}
