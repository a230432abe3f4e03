/** A mesh that is attached to miner software, and the steps of a rescue with a borrowed key. */
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { daemonRepoOf } from '../command.ts';
import type { Layout } from '../layout.ts';
import { World } from '../world.ts';
import { epochsOf } from './deadline-steps.ts';

export const MINER = 1100;
export const OTHER = 1101;
export const { challenge, open, close } = epochsOf(1);
export const BORROW = ['roster', 'miner', 'senders', '--miner', 'all', '--borrow'];

/** As after `init --attach` with a read-only token. Without the chain role, the first node gets a chain node beside it. */
export async function attached({
	ids = [MINER],
	roles = ['chain'],
	mode = 'watch',
	caller = 'lotus',
	fullNodes = [0],
	epochMs = 6_000,
	pollMs,
} = {}): Promise<World> {
	const disks = { '/disk': Object.fromEntries(ids.map((id) => [id, [0, 1, 2, 3, 4]])) };
	const world = await World.start({
		epochMs,
		pollMs,
		startEpoch: challenge - 20,
		caller,
		machines: [
			{
				name: 'first',
				roles: [...roles, 'storage', 'prover'],
				fullNodes,
				slots: 2,
				disks,
				hasAdapter: true,
				receivers: ['ops'],
			},
			...(roles.includes('chain') ? [] : [{ name: 'chain', roles: ['chain'] }]),
		],
		miners: ids.map((id) => ({ id, mode, deadlines: { 1: [0, 1, 2], 2: [3], 3: [4] }, partitionSectors: 2 })),
	} as Layout);
	await world.untilHealthy();
	return world;
}

export const commandsIn = (text: string): string[][] =>
	[...text.matchAll(/`poster-node ((?:mode|roster) [^`]+)`/g)].map(([, words]) => words.split(' '));

export function notifiedCommands(world: World): Promise<string[][]> {
	const all = () => world.notifications.map(({ text }) => commandsIn(text));
	return world.until('a notification with the rescue', () => all().findLast(({ length }) => length > 0));
}

/** Returns the output of the last command. */
export async function run(world: World, ...commands: readonly string[][]): Promise<string> {
	let output = '';
	for (const words of commands) {
		const { code, stdout, stderr } = await world.machine('first').cli(...words);
		assert.equal(code, 0, stderr);
		output = stdout + stderr;
	}
	return output;
}

export const lands = (world: World, deadline = 1, epochs = 10) =>
	world.until(
		'the proofs land',
		() => world.layout.miners.every(({ id }) => world.chain.hasLanded(id, deadline)),
		epochs,
	);

export async function assertPaidOnce({ chain }: World, acceptedPartitions: number): Promise<void> {
	assert.partialDeepStrictEqual(await chain.call('Devnet.Stats'), {
		acceptedPartitions,
		missedPartitions: 0,
		paidTwice: 0,
	});
}

export const sendersOf = async (world: World) =>
	(await world.machine('first').get('/modes')).miners.map(({ sender }) => sender);

/** Leaves a message in the mpool whose fee cap is half the base fee. Returns its CID. */
export async function pushStuck({ chain }: World, From: string, call: object = { Method: 28, Params: null }) {
	const gas = { Version: 0, Nonce: 0, Value: '0', GasLimit: 50_000_000, GasFeeCap: '500000000', GasPremium: '1000' };
	await chain.call('Devnet.SetBaseFee', '1000000000');
	return (await chain.call('Filecoin.MpoolPushMessage', { ...gas, From, To: `f0${MINER}`, ...call }, null)).CID;
}

export function transferFrom(From: string) {
	const noGas = { GasLimit: 0, GasFeeCap: '0', GasPremium: '0' };
	return { ...noGas, Version: 0, Nonce: 0, From, To: From, Value: '0', Method: 0, Params: null };
}

export async function writeLotusRepo(world: World, url: string): Promise<string> {
	const repo = daemonRepoOf(world);
	const token = await world.chain.newToken('sign');
	mkdirSync(repo, { recursive: true });
	for (const [name, text] of Object.entries({ api: url, token, 'config.toml': '[Chainstore]\n' }))
		writeFileSync(join(repo, name), text, { mode: 0o600 });
	return token;
}
