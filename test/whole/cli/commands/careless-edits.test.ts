/** A careless roster edit is refused or reported, and the printed commands bring the mesh back. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { type Layout, range } from '../../../sim/whole/layout.ts';
import { epochsOf, incidentsOf, TIMING, untilLanded } from '../../../sim/whole/steps/deadline-steps.ts';
import { json, run } from '../../../sim/whole/steps/operator-steps.ts';
import { World } from '../../../sim/whole/world.ts';
import { commandsIn } from '../../../support/advice.ts';
import { LONG, SWEPT, sweep } from '../../../support/sweep.ts';

const DEADLINE = 20;
const LAYOUT: Layout = {
	...TIMING,
	miners: [
		{ id: 1000, deadlines: { [DEADLINE]: range(52) } },
		{ id: 1001, deadlines: { [DEADLINE]: [0] } },
	],
	machines: [
		{ name: 'op', roles: ['storage'], disks: { '/a': { 1000: [0, 1], 1001: [0] } } },
		{ name: 'chain', roles: ['chain', 'submitter'], receivers: ['pager'] },
		{ name: 'gpu', roles: ['prover', 'storage'], disks: { '/b': { 1000: range(50, 2) } } },
		{ name: 'copy', roles: ['storage'], disks: { '/c': { 1000: [0] } } },
	],
};

async function follow(world: World, text: string): Promise<void> {
	for (const [, ...words] of commandsIn(text).filter(([, group]) => group === 'roster'))
		await run(world.machines[0], words.join(' '));
}

async function assertProves(world: World): Promise<void> {
	await world.untilHealthy();
	await world.skipTo(epochsOf(DEADLINE).challenge);
	await untilLanded(world, [1000, 1001], DEADLINE);
	const landed = await world.until('the log tells it', () =>
		world.logs.find(({ facts }) => facts.decision === 'included' && facts.miner === 'f01000'),
	);
	assert.equal(
		landed.message,
		`f01000 deadline 20 partition 0: the proof was included at epoch ${landed.facts.height}`,
	);
	for (const { message } of world.logs) assert.doesNotMatch(message, /undefined|NaN|^\S+( \S+)?$/);
}

test(
	'an edit that costs sectors needs --force, warns of what the mesh would lack, and can be undone',
	SWEPT,
	async (t) => {
		using world = await World.start(LAYOUT);
		const [op] = world.machines;
		await world.setMode(1001, 'standby');
		await world.untilHealthy();
		const content = async () => ({ ...(await op.get('/roster')).roster, version: 0, modes: await op.get('/modes') });
		const before = await content();
		for (const [edit, warning] of sweep(2, [
			['remove chain', /no chain node for f01000 and f01001.*no submitter.*notifies nobody/s],
			['set chain --roles chain', /no submitter/],
			['set chain --miners f01000', /no chain node for f01001\./],
			['set gpu --slots 0 --name other', /no prover/],
			['set gpu --roles prover', /only gpu holds 50 sectors of f01000/],
			['miner remove f01001', /no longer proves or watches f01001/],
		] as const)) {
			await t.test(edit, async () => {
				// The software of f01001 still proves.
				const isLoss = !/f01001|--miners f01000/.test(edit);
				if (isLoss)
					assert.match(await run(op, `roster ${edit}`, 5), /1 deadline of f01000 at risk.*Nothing was changed/s);
				const text = await run(op, `roster ${edit}${isLoss ? ' --force' : ''}`);
				await world.epochs(5);
				await world.machine('chain').restart();
				await follow(world, text.slice(text.indexOf('To undo')));
				assert.match(text, warning);
				await world.untilHealthy();
				assert.deepEqual(await content(), before);
			});
		}
		await t.test('a role in the roster alone, or on a member that is down, replaces nothing', async () => {
			assert.deepEqual((await json(op, 'roster set copy --add-roles prover --slots 1')).warnings, []);
			assert.match(await run(op, 'roster set gpu --slots 0 --force'), /no prover/);
			await run(op, 'roster set gpu --slots 1');
			const copy = world.machine('copy');
			copy.editConfig((config) => Object.assign(config, { prover: {} }));
			await copy.restart();
			await world.epochs(5);
			await copy.stop();
			await world.epochs(10);
			assert.match(await run(op, 'roster set gpu --slots 0 --force'), /no running prover/);
			await run(op, 'roster set gpu --slots 1');
		});
		assert.deepEqual((await json(op, 'roster remove copy')).warnings, []);
		await assertProves(world);
	},
);

test('beside standby, an attached Curio keeps the last prover in the roster, but no storage node', async () => {
	const machines = [
		{ name: 'op', roles: ['chain', 'submitter'], hasAdapter: true },
		{ name: 'disks', roles: ['storage'], disks: { '/a': { 1000: [0, 1] } } },
		{ name: 'gpu', roles: ['prover'] },
	];
	const miners = [{ id: 1000, mode: 'standby', deadlines: { [DEADLINE]: [0, 1] } }];
	using world = await World.start({ ...TIMING, caller: 'curio', miners, machines });
	await world.untilHealthy();
	const [op] = world.machines;
	assert.match(await run(op, 'roster remove gpu', 5), /no prover/);
	await run(op, 'mode f01000 watch');
	await run(op, 'roster remove disks');
	await world.skipTo(epochsOf(DEADLINE).challenge);
	await world.until('Curio lands the deadline', () => world.chain.hasLanded(1000, DEADLINE), 80);
});

test('the fixes of several alarms about one member do not undo each other', LONG, async () => {
	using world = await World.start(LAYOUT);
	const [op] = world.machines;
	await world.untilHealthy();
	for (const name of ['gpu', 'chain']) {
		await run(op, `roster set ${name} --roles bootstrap --force`);
		await world.epochs(40);
		const fixes = (await op.get('/alerts')).incidents.map(({ fix }) => fix);
		await follow(world, fixes.join(' '));
		await world.untilHealthy();
	}
	await assertProves(world);
});

test('an edit that is saved while the node starts reaches the mesh', LONG, async (t) => {
	using world = await World.start(LAYOUT);
	const [op, chain] = world.machines;
	await op.stop();
	const file = op.home.paths.roster;
	const old = readFileSync(file);
	const { version } = await json(op, 'roster set gpu --weight 2');
	const edited = readFileSync(file);
	writeFileSync(file, old);
	// The node has read its roster when it first writes to the store.
	const write = op.store.write.bind(op.store);
	t.mock.method(
		op.store,
		'write',
		(...args) => {
			writeFileSync(file, edited);
			return write(...args);
		},
		{ times: 1 },
	);
	await op.start();
	await world.until('a member has it', async () => (await chain.get('/status')).rosterVersion === version, 10);
});

test('a wrong network is refused beside a full node, and can be undone from elsewhere', LONG, async () => {
	using world = await World.start(LAYOUT);
	const [op, chain] = world.machines;
	await world.untilHealthy();
	// As with `start --full-node`, only the running node knows its full node.
	const config = readFileSync(chain.home.paths.config);
	writeFileSync(chain.home.paths.config, '');
	const refusal = await run(chain, `roster network wrong --operator-key ${op.home.paths.operatorKey}`, 1);
	assert.match(refusal, /full node of this machine is on simulation/);
	writeFileSync(chain.home.paths.config, config);

	// A service manager restarts each node that exits.
	const untilAllAreOn = (network: string) =>
		world.until(`every node runs on ${network}`, async () => {
			const networks = [];
			for (const machine of world.machines) {
				if (!machine.isRunning) await machine.start().catch(() => undefined);
				networks.push((await machine.get('/status').catch(() => undefined))?.network);
			}
			return networks.every((one) => one === network);
		});
	await op.stop();
	const text = await run(op, 'roster network wrong');
	await untilAllAreOn('wrong');
	await world.until('the operator is told', async () => (await incidentsOf(op, 'chain-lost')).length > 0);
	await follow(world, text);
	await untilAllAreOn('simulation');
	await assertProves(world);
});
