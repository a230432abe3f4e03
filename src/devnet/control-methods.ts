/** The `Devnet.*` methods, with which tests and the demo control the chain. They need an admin token. */
import { Bitfield } from '../domain/bitfield.ts';
import { limits } from '../domain/limits.ts';
import { faultSectors, setAddresses, setBalance, setFeeDebt, terminateSectors } from './actor/amend.ts';
import type { FullNode } from './full-node.ts';
import type { Gate } from './gate.ts';
import type { Tokens } from './rpc/auth.ts';
import { type MethodTable, method } from './rpc/method.ts';
import { address, addresses, bitfield, boolean, cid, optional, optionalTokens, string, uint64 } from './rpc/params.ts';
import type { RpcServer } from './rpc/server.ts';
import { tipSetToJson } from './rpc/to-json.ts';
import { RpcError } from './rpc-error.ts';
import type { Ticker } from './ticker.ts';

export interface ChainParts {
	readonly node: FullNode;
	readonly ticker: Ticker;
	readonly gate: Gate;
	readonly tokens: Tokens;
	/** One for each full node. */
	readonly servers: readonly RpcServer[];
}

export function controlMethods({ node, ticker, gate, tokens, servers }: ChainParts): MethodTable {
	return {
		Pause: method('admin', [], () => ticker.pause()),
		Resume: method('admin', [], () => ticker.resume()),
		NullRounds: method('admin', [uint64], ([count]) => ticker.skip(bounded(count))),
		Mine: method('admin', [uint64, uint64], async ([count, nulls]) => {
			bounded(count + nulls);
			for (let i = 0; i < count; i++) await node.mine(nulls);
			return tipSetToJson(node.chain.head);
		}),
		Reorg: method('admin', [uint64, uint64], async ([depth, apply]) =>
			tipSetToJson(await node.reorg(bounded(depth), bounded(apply))),
		),
		SetBaseFee: method('admin', [optionalTokens, optional(optionalTokens)], ([baseFee, competingPremium]) => {
			node.chain.pinBaseFee(baseFee);
			node.chain.competingPremium = competingPremium;
		}),
		TerminateSectors: method('admin', [address, bitfield], ([miner, sectors = Bitfield.empty]) =>
			node.chain.amend(terminateSectors(miner, sectors)),
		),
		FaultSectors: method('admin', [address, bitfield], ([miner, sectors = Bitfield.empty]) =>
			node.chain.amend(faultSectors(miner, sectors)),
		),
		SetFeeDebt: method('admin', [address, optionalTokens], ([miner, debt = 0n]) =>
			node.chain.amend(setFeeDebt(miner, debt)),
		),
		SetBalance: method('admin', [address, optionalTokens], ([actor, balance = 0n]) =>
			node.chain.amend(setBalance(actor, balance)),
		),
		SetAddresses: method('admin', [address, address, addresses, optional(uint64)], ([miner, worker, control, epoch]) =>
			node.chain.amend(setAddresses(miner, worker, control, epoch)),
		),
		SetWinner: method('admin', [address, uint64], ([miner, height]) => void node.chain.winners.set(height, miner)),
		SetKeyHeld: method('admin', [address, boolean], ([key, isHeld]) => node.setKeyHeld(key, isHeld)),
		RevokeToken: method('admin', [string], ([token]) => tokens.revoke(token)),
		Freeze: method('admin', [boolean, optional(uint64)], ([frozen, index]) => {
			if (index === undefined) return frozen ? gate.freeze() : gate.thaw();
			if (index >= servers.length) throw new RpcError(`full node ${index} does not exist`);
			return node.setRelaying(index, !frozen);
		}),
		SetGateway: method('admin', [uint64, boolean], ([index, isGateway]) => {
			const server = servers[index];
			if (server === undefined) throw new RpcError(`full node ${index} does not exist`);
			server.isGateway = isGateway;
		}),
		KillFullNode: method('admin', [uint64], ([index]) => killable(servers, index).close()),
		DropMessage: method('admin', [cid], ([message]) => node.pool.drop(message)),
		Stats: method('admin', [], () => node.statistics.report(node.chain.head)),
	};
}

/** Full node 0 cannot be killed, because control calls go through it. */
function killable(servers: readonly RpcServer[], index: number): RpcServer {
	const server = servers[index];
	if (index === 0 || server === undefined) throw new RpcError(`full node ${index} does not exist or cannot be killed`);
	return server;
}

function bounded(count: number): number {
	if (count > limits.devnetEpochsPerCall) {
		throw new RpcError(`${count} epochs exceed the limit of ${limits.devnetEpochsPerCall} per call`);
	}
	return count;
}
