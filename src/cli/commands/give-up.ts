/** `sectors give-up` lists, makes or undoes the decision not to wait for lost sectors. */

import { minerAddress } from '../../codec/chain/address.ts';
import { limits } from '../../domain/limits.ts';
import { connectControl } from '../client/control-client.ts';
import { forMiners, type MinersOptions, requireOneMiner } from '../client/for-miners.ts';
import { renderGiveUp, renderGiveUpList } from '../render/give-up.ts';
import { printResult } from '../terminal/output.ts';

interface GiveUpOptions extends MinersOptions {
	readonly deadline?: number;
	readonly node?: string;
	readonly path?: string;
	readonly undo?: boolean;
	readonly dryRun?: boolean;
}

export async function giveUp(options: GiveUpOptions, ranges: readonly (readonly [number, number])[]): Promise<void> {
	const { home, json, miner: miners = [], deadline, node, path, undo, dryRun } = options;
	const client = await connectControl(home);
	const sectors = ranges.length > 0 ? ranges : undefined;
	const onlyLists = (sectors ?? deadline ?? node ?? path ?? undo) === undefined;
	if (onlyLists) {
		const all = await client.get('/sectors/give-up');
		const isShown = (row: { readonly miner: string }): boolean =>
			miners.length === 0 || miners.map(minerAddress).includes(row.miner);
		const list = { ...all, givenUp: all.givenUp.filter(isShown), held: all.held.filter(isShown) };
		return printResult(json, list, () => renderGiveUpList(list));
	}
	if (sectors !== undefined) requireOneMiner(options);
	const body = { sectors, deadline, node, path, undo, dryRun };
	await forMiners(client, options, {
		run: (miner) => client.post('/sectors/give-up', { miner, ...body }, limits.computeStartMs),
		render: renderGiveUp,
		atOnce: limits.minersPerCommand,
		skips: ['give-up-nothing'],
	});
}
