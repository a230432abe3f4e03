/**
 * Tests the payment rules for setups that test/whole/node/programs/programs.test.ts does not cover. f01 is the owner, f02 the
 * worker, and f03 and f04 are control addresses.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Bitfield } from '../../../../../../../src/domain/bitfield.ts';
import { PosterError } from '../../../../../../../src/domain/errors.ts';
import { parseFil } from '../../../../../../../src/input/values.ts';
import { SoftwareFunds } from '../../../../../../../src/node/monitoring/observations/miner-software/funds/software-funds.ts';
import { UNKNOWN_SETUP } from '../../../../../../../src/node/programs/common/setup.ts';

const DEFAULTS = { maximizesCap: true };

/** `fil` has the balances. `wallet` lists the keys in the full node, or is null if our token may not ask for them. */
function watch(
	caller,
	setup,
	fil,
	{
		wallet = ['f01', 'f02', 'f03', 'f04'],
		baseFee = 100n,
		partitions = 1,
		daemon = 'other:1234',
		ownWallet = wallet,
		mode = 'watch',
		mining = [1000],
	} = {},
) {
	let epoch = 0;
	let raised = new Map();
	const funds = new SoftwareFunds({
		core: { self: 'self' },
		chain: {
			actor: async (id) => ({ balance: parseFil(`${fil[id] ?? 0}`), nonce: 0 }),
			accountKey: async (id) => `key-${id}`,
			lookupId: async (address) => address.replace('key-', ''),
			walletHas: async (key) =>
				wallet?.includes(key.slice(4)) ?? Promise.reject(new PosterError('chain-permission', 'no')),
			walletHasAt: async (url, key) => (url.includes('ours') ? ownWallet.includes(key.slice(4)) : undefined),
		},
		settings: { current: { minerSoftware: [{ miners: [1000], api: [], fullNodes: [{ url: `http://${daemon}` }] }] } },
		health: {
			state: () => ({
				info: { owner: 'f01', worker: 'f02', controlAddresses: ['f03', 'f04'] },
				deadlines: [{ partitions: Array(partitions).fill({ live: Bitfield.of([1]) }) }],
			}),
		},
		members: {
			list: () => [
				{ miners: [], profile: { adapters: caller ? [{ caller, window: true, miners: null }] : [], pathLists: [] } },
			],
		},
		values: {
			list: ({ name }) => {
				if (name === 'software-probes') return [{ author: 'self', value: { 'caller-process': [1000], mining } }];
				return name === 'wallet-keys' ? [] : [{ subject: '1000', value: { ...UNKNOWN_SETUP, ...setup } }];
			},
			publish: () => undefined,
		},
		alarms: { replace: (_code, all) => (raised = all) },
	});
	/** Returns the alarm's severity and the address that it blames, or undefined without an alarm. */
	const check = async () => {
		epoch += 4;
		const challenges = [{ challenge: { close: 60 }, due: [{}], posted: Bitfield.empty }];
		const view = { miner: 1000, mode: { mode }, epoch, baseFee, challenges, sender: { address: 'f01000' } };
		await funds.update([view], []);
		const [facts] = raised.values();
		return facts && `${facts.severity ?? 'critical'} ${facts.sender}`;
	};
	return { check };
}

// biome-ignore format: one row per setup
for (const [name, expected, ...setup] of [
	['Lotus with a cold owner', 'critical f02', 'lotus', DEFAULTS, { f01: 100, f02: 1 }, { wallet: ['f02'] }],
	['Lotus with DisableOwnerFallback', 'critical f02', 'lotus', { ...DEFAULTS, usesOwner: false }, { f01: 100, f02: 1 }],
	['Lotus without the key of its rich control address', 'critical f02', 'lotus', DEFAULTS, { f03: 100, f02: 1 }, { wallet: ['f02'] }],
	["Lotus on another full node than the mesh's", undefined, 'lotus', DEFAULTS, { f03: 100 }, { wallet: [] }],
	['Lotus on our full node, which has lost its keys', 'critical f02', 'lotus', DEFAULTS, { f03: 100 }, { wallet: [], daemon: 'ours:1234' }],
	['Lotus on our full node, which has only a control key', 'critical f02', 'lotus', DEFAULTS, { f03: 100 }, { wallet: ['f03'], daemon: 'ours:1234' }],
	['Lotus on our first full node, while we follow one without keys', undefined, 'lotus', DEFAULTS, { f03: 100 }, { wallet: [], ownWallet: ['f02'], daemon: 'ours:1234' }],
	['Lotus on our full node, whose wallet we may not ask', undefined, 'lotus', DEFAULTS, { f03: 100 }, { wallet: null, daemon: 'ours:1234' }],
	['Lotus without funds in standby', undefined, 'lotus', DEFAULTS, {}, { mode: 'standby', daemon: 'ours:1234' }],
	['Lotus in active mode, with only a control key', 'critical f02', 'lotus', DEFAULTS, {}, { mode: 'active', wallet: ['f03'], daemon: 'ours:1234' }],
	["Lotus in active mode, with only the worker's key", undefined, 'lotus', DEFAULTS, {}, { mode: 'active', wallet: ['f02'], daemon: 'ours:1234' }],
	["Lotus in active mode, on another full node than the mesh's", undefined, 'lotus', DEFAULTS, {}, { mode: 'active', wallet: [] }],
	['Lotus in active mode, without keys and without mining', undefined, 'lotus', { ...DEFAULTS, isMiningOff: true }, {}, { mode: 'active', wallet: [], daemon: 'ours:1234' }],
	['Curio that only proves, with only a control key', undefined, 'curio', DEFAULTS, { f03: 100 }, { mining: [], wallet: ['f03'], daemon: 'ours:1234' }],
	['Damocles on our full node, which needs no key', undefined, 'damocles', {}, { f03: 100 }, { wallet: [], daemon: 'ours:1234' }],
	['Curio with one poor control address of two', 'critical f04', 'curio', DEFAULTS, { f03: 100, f04: 2 }],
	['Curio that reserves its poor control address for sealing', undefined, 'curio', { ...DEFAULTS, reserved: ['key-f04'] }, { f03: 100, f04: 2 }],
	['Curio without MaximizeFeeCap', undefined, 'curio', { maximizesCap: false }, { f03: 2 }],
	['Curio with unknown settings', 'warning f03', 'curio', {}, { f02: 100, f03: 2 }],
	['Curio with the funds for one message and two partitions', 'warning f03', 'curio', DEFAULTS, { f03: 6 }, { partitions: 2 }],
	["Curio with low funds, and without the worker's key", 'critical f02', 'curio', DEFAULTS, { f03: 6 }, { partitions: 2, wallet: ['f03'], daemon: 'ours:1234' }],
	["Curio with low funds, and with the worker's key", 'warning f03', 'curio', DEFAULTS, { f03: 6 }, { partitions: 2, wallet: ['f02', 'f03'], daemon: 'ours:1234' }],
	['Damocles with 1 FIL', undefined, 'damocles', {}, { f03: 1 }],
	['Damocles with a sender that the miner has dropped', 'critical f02', 'damocles', { senders: ['f09'] }, { f02: 100 }],
	["Damocles above the messager's default limit", 'warning f02', 'damocles', {}, { f02: 100 }, { baseFee: 4n * 10n ** 9n }],
	["an unknown program above Lotus's default limit", undefined, undefined, {}, { f02: 100 }, { baseFee: 4n * 10n ** 11n }],
] as const) test(`${name}: ${expected ?? 'no alarm'}`, async () => assert.equal(await watch(...setup).check(), expected));
