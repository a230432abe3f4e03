/**
 * An operator of a two-machine Curio follows the guides from `evaluate` to standby, and then Curio dies. The nodes and
 * all proofs are real. The chain advances only when the test mines, so a busy machine misses no deadline.
 */
import assert from 'node:assert/strict';
import { readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { alertReceiver } from '../support/fakes/alert-receiver.ts';
import { freePort } from '../support/free-port.ts';
import { fromGuide, snippetOf } from '../support/guides.ts';
import { epochsOf, MeshBench, PATIENCE_MS, SETTLE_EPOCHS } from '../support/mesh-bench.ts';
import { OperatorMachine } from '../support/operator-machine.ts';
import { startCurio } from '../support/programs/curio/real/cluster.ts';
import type { CurioMachine } from '../support/programs/curio/real/machine.ts';
import { LONG } from '../support/sweep.ts';
import { until } from '../support/until.ts';

/** The deadline of each step. The empty deadlines between them leave time for the operator's commands. */
const DEADLINE = { evaluate: 1, watch: 4, shadow: 7, standby: 10, outage: 13 };
/** Every partition has an even sector on Curio's first machine, and an odd one on its second. */
const SECTORS = {
	[DEADLINE.evaluate]: [0, 1],
	[DEADLINE.watch]: [2, 3],
	[DEADLINE.shadow]: [4, 5],
	[DEADLINE.standby]: [6, 7],
	[DEADLINE.outage]: [8, 9, 10, 11],
};
/** Standby sends from this many epochs before the close. */
const STANDBY_EPOCHS = 20;
/** An outage may be a restart for this long, and is not notified meanwhile. */
const RESTART_MS = 5 * 60_000;
const POLL_MS = 1_000;
/** At this pace, a wait ends before the chain reaches the usual epoch of standby. */
const HEAD_MS = 10_000;

type Site = Awaited<ReturnType<typeof openSite>>;

async function openSite(t: TestContext) {
	const bench = await MeshBench.start(t, [{ id: 1000, deadlines: SECTORS }]);
	const { chain } = bench.cluster;
	const machines = [
		{ storage: [await bench.storage('even', { 1000: [0, 2, 4, 6, 8, 10] })] },
		{ storage: [await bench.storage('odd', { 1000: [1, 3, 5, 7, 9, 11] })] },
	];
	const curio = await startCurio(t, { miners: [1000], machines, chain });
	const receiver = await alertReceiver(t);
	const beside = ({ proc }: CurioMachine, name: string) =>
		new OperatorMachine(join(bench.folder, name), {
			POSTER_NATIVE: bench.native,
			POSTER_PROC: proc,
			CURIO_REPO_PATH: '',
			IPFS_GATEWAY: `${receiver.url}/status/404/`,
		});
	const first = beside(curio.machines[0], 'first');
	const second = beside(curio.machines[1], 'second');
	return { bench, chain, curio, receiver, first, second };
}

function notifications({ receiver }: Site) {
	return receiver.requests.filter(({ url }) => url === '/webhook').map(({ body }) => body);
}

/** Mines one epoch first, so that several long waits in a row do not look like a stalled chain. */
async function waitFor({ chain, first }: Site, what: string, holds: () => Promise<boolean> | boolean): Promise<void> {
	await chain.call('Devnet.Mine', [1, 0]);
	await until(what, holds, PATIENCE_MS, POLL_MS).catch(async (error) => {
		assert.fail(`${error.message}\n${await first.type('poster-node status')}`);
	});
}

function waitForVerdict(site: Site, state: string, reason = /./): Promise<void> {
	return waitFor(site, `the miner is ${state}: ${reason}`, async () => {
		const { epoch, verdicts } = await site.first.json('poster-node status');
		return epoch >= (await site.chain.height()) && verdicts[0]?.state === state && reason.test(verdicts[0].reason);
	});
}

async function isRaised(site: Site, code: string): Promise<boolean> {
	const { incidents } = await site.first.json('poster-node alerts');
	return incidents.some((incident) => incident.code === code);
}

function waitForAlarm(site: Site, code: string): Promise<void> {
	return waitFor(site, `${code} is raised`, () => isRaised(site, code));
}

async function meshProves(site: Site, deadline: number): Promise<void> {
	await site.bench.mineTo(epochsOf(deadline).challenge);
	await waitFor(site, `the mesh has proven deadline ${deadline}`, async () => {
		const { claims } = await site.first.json('poster-node claims --all');
		const proven = claims.filter(
			(row) => row.kind === 'post' && row.deadline === deadline && row.result?.skipped === 0,
		);
		return proven.length === SECTORS[deadline].length / 2;
	});
}

async function curioProves({ bench, curio }: Site, deadline: number): Promise<void> {
	await bench.mineTo(epochsOf(deadline).open + 1);
	assert.equal(await curio.site.proveOpenDeadline(1000), 1);
	await bench.mineTo(epochsOf(deadline).open + 10);
}

/** Each partition must have one message, whose proof skips nothing and survives a dispute. */
async function closeDeadline({ bench }: Site, deadline: number): Promise<void> {
	await bench.mineTo(epochsOf(deadline).close + SETTLE_EPOCHS);
	await bench.assertProven(1000, deadline, SECTORS[deadline].length / 2);
	assert.deepEqual(await bench.faults(1000), []);
}

/** Returns the `init` command that `evaluate` prints. */
async function evaluate(site: Site): Promise<string> {
	const { bench, curio, first } = site;
	await curioProves(site, DEADLINE.evaluate);
	await closeDeadline(site, DEADLINE.evaluate);

	// Only a private chain needs these two flags.
	const command = `${fromGuide('evaluate', 'evaluate')} --epoch 30s --test-parameters ${bench.testParameters}`;
	assert.match(await first.type(command, 2), /curio config get base.*--from/s);
	const { steps, next } = await first.json(`${command} --from ${curio.layerFile}`);
	assert.equal(steps.map(({ status }) => status).join(), 'passed,passed,passed,passed');
	assert.equal(steps[3].facts.sectors, 2, 'the proof covers a sector of each machine');
	const withoutName = fromGuide('watch', 'init --roles').replace(' --name chain-1', '');
	assert.ok(next.startsWith(withoutName), next);
	return next;
}

async function watch(site: Site, init: string): Promise<void> {
	const { curio, first, receiver } = site;
	await first.type(`${init} --name chain-1 --listen 127.0.0.1:${await freePort()}`);
	await rm(curio.layerFile);
	await assertNotSaved(first.home, curio.secret);
	await first.restartService();

	await first.addToConfig(
		snippetOf('watch', '[alerts]').replaceAll(/^(\w+)( = \[?")[^"]+/gm, `$1$2${receiver.url}/$1`),
	);
	await first.type(fromGuide('watch', 'reload'));
	await first.type(fromGuide('watch', 'alerts test'));
	assert.notDeepEqual(notifications(site), []);
	receiver.requests.length = 0;
	await waitForVerdict(site, 'safe', /Curio/);
	await first.type(fromGuide('watch', 'doctor'));

	await curioProves(site, DEADLINE.watch);
	await waitForVerdict(site, 'safe');
	await closeDeadline(site, DEADLINE.watch);
}

async function assertNotSaved(home: string, secret: Buffer): Promise<void> {
	for (const entry of await readdir(home, { recursive: true, withFileTypes: true })) {
		if (!entry.isFile()) continue;
		const content = await readFile(join(entry.parentPath, entry.name));
		for (const form of [secret, secret.toString('base64'), secret.toString('hex')]) {
			assert.ok(!content.includes(form), `${entry.name} holds Curio's secret`);
		}
	}
}

async function shadow(site: Site): Promise<void> {
	const { first } = site;
	// At the guide's priority, other tests would starve the prover.
	await first.addToConfig(snippetOf('watch', '[prover]').replace('nice = 19', 'nice = 0'));
	await first.type(fromGuide('watch', 'roster set'));
	await first.restartService();
	await waitForVerdict(site, 'safe', /can prove/);

	await meshProves(site, DEADLINE.shadow);
	await curioProves(site, DEADLINE.shadow);
	await waitForVerdict(site, 'safe');
	const isCompared = async () => {
		const { rows } = await first.json(fromGuide('watch', 'history'));
		return rows.some(({ deadline, leadMs }) => deadline === DEADLINE.shadow && leadMs !== null);
	};
	await site.bench.mineUntil('the history compares both proofs', isCompared, epochsOf(DEADLINE.shadow).close - 1);
	await closeDeadline(site, DEADLINE.shadow);
}

/** Does the steps that `senders` prints, with its values. Returns the sender. */
async function createSender({ chain, curio, first }: Site): Promise<string> {
	const command = fromGuide('stand-by', 'roster miner senders');
	const output = await first.type(command);
	const printed = (pattern: RegExp): string[] => pattern.exec(output)?.slice(1) ?? assert.fail(`${pattern}\n${output}`);

	const [sender, fil] = printed(/lotus send (\w+) (\d+)/);
	const transfer = { From: chain.started.faucet, To: sender, Value: `${BigInt(fil) * 10n ** 18n}` };
	const defaults = { Version: 0, Nonce: 0, GasLimit: 0, GasFeeCap: '0', GasPremium: '0', Method: 0, Params: null };
	await chain.call('Filecoin.MpoolPushMessage', [{ ...defaults, ...transfer }, null]);
	await chain.call('Devnet.Mine', [2, 0]);

	await curio.wallet.importKey(printed(/lotus wallet import (\S+)/)[0]);
	const [reserved] = printed(/TerminateControl = \["(\w+)"/);
	curio.site.sender.reserved.add(reserved);

	const control = printed(/sptool .*control set --really-do-it (\w+)/);
	await chain.call('Devnet.SetAddresses', ['f01000', chain.started.miners[0].sender, control]);
	await chain.call('Devnet.Mine', [2, 0]);

	// Curio's full node has no repo on this machine, so the command cannot get a token by itself.
	const [permission] = printed(/create-token --perm (\w+)/);
	const token = await chain.call('Filecoin.AuthNew', [['read', permission]]);
	await writeFile(join(first.home, 'write-token'), Buffer.from(token, 'base64'), { mode: 0o600 });
	await first.addToConfig('[chain] # edit this section if init wrote it\ntoken_file = "write-token"\n');
	assert.match(await first.type(command), /The roster has a sender for f01000/);
	return sender;
}

/** The guide's example adds a prover, and its text gives the flags of a storage node. */
async function addStorageNode({ bench, curio, first, second }: Site): Promise<void> {
	const forStorage = (command: string): string =>
		command
			.replace('gpu-1.invite', join(bench.folder, 'storage.invite'))
			.replace('gpu-1 --roles prover', 'storage-2 --roles storage')
			.replace(/--join \S+/, `$& --storage ${curio.machines[1].storage[0]} --listen 127.0.0.1:0`);
	await first.type(forStorage(fromGuide('watch', 'roster invite')));
	await second.type(forStorage(fromGuide('watch', 'init --join')));
	await second.restartService();
}

/** The last step of the guide's section on adding machines. */
async function removeProxy({ first }: Site): Promise<void> {
	const file = join(first.home, 'config.toml');
	await writeFile(file, (await readFile(file, 'utf8')).replace(/^proxy = .*/m, ''));
	await rm(join(first.home, 'miner-token'));
	await first.restartService();
}

async function standBy(site: Site): Promise<void> {
	await site.first.type(fromGuide('stand-by', 'mode f01000 standby'));
	// The sectors of the second machine would vanish with Curio, just when the mesh needs them.
	await waitForVerdict(site, 'unknown', /only through Curio/);
	await addStorageNode(site);
	await waitForVerdict(site, 'safe');
	await removeProxy(site);
	await waitForVerdict(site, 'safe');

	await meshProves(site, DEADLINE.standby);
	await curioProves(site, DEADLINE.standby);
	await site.bench.mineTo(epochsOf(DEADLINE.standby).close - STANDBY_EPOCHS);
	await waitForVerdict(site, 'safe');
	await closeDeadline(site, DEADLINE.standby);
}

/** Curio dies before the challenge is known, so the mesh cannot have read anything for this deadline through it. */
async function loseCurio(site: Site): Promise<void> {
	const { bench, chain, curio, first, second } = site;
	const { challenge, open, close } = epochsOf(DEADLINE.outage);
	await bench.mineTo(challenge - 5);
	for (const machine of curio.machines) await machine.kill();
	await waitForAlarm(site, 'miner-software-down');
	await waitForVerdict(site, 'at-risk', /Curio/);

	for (const machine of [first, second]) machine.skip(RESTART_MS);
	const outage = () => notifications(site).filter(({ code }) => code === 'miner-software-down');
	await waitFor(site, 'the operator is told', () => outage().length > 0);
	assert.partialDeepStrictEqual(outage()[0], { status: 'firing', severity: 'critical' });
	for (const { hostPort } of curio.machines) assert.ok(outage()[0].text.includes(hostPort), outage()[0].text);
	assert.doesNotMatch(outage()[0].text, /lotus-miner|damocles/i);

	await meshProves(site, DEADLINE.outage);
	const { acceptedPartitions } = await chain.stats();
	// Curio is down, so standby sends first.
	await bench.mineTo(open);
	// The submitter learns of the outage with a head, and this chain has jumped from the challenge to the opening.
	let minedAt = performance.now();
	await waitFor(site, 'standby sends first', async () => {
		if ((await chain.call('Filecoin.MpoolPending', [null]))?.length > 0) return true;
		if (performance.now() - minedAt < HEAD_MS) return false;
		await chain.call('Devnet.Mine', [1, 0]);
		minedAt = performance.now();
		return false;
	});
	// The alarm needs to see the message in the mpool, where a real chain leaves it for an epoch. `mineUntil` does not.
	await until('standby-sending is raised', () => isRaised(site, 'standby-sending'), PATIENCE_MS, POLL_MS);
	const hasLanded = async () => (await chain.stats()).acceptedPartitions === acceptedPartitions + 2;
	await bench.mineUntil('both partitions have landed', hasLanded, close - STANDBY_EPOCHS - 1);
	await waitForAlarm(site, 'standby-sending');
	await closeDeadline(site, DEADLINE.outage);
}

test(
	'a mesh that was set up by the guides lands the proofs of a dead Curio, and pages its operator',
	LONG,
	async (t) => {
		const site = await openSite(t);
		await using nodes = new AsyncDisposableStack();
		nodes.use(site.first);
		nodes.use(site.second);

		await watch(site, await evaluate(site));
		await shadow(site);
		const sender = await createSender(site);
		const sentByMesh = () => site.chain.call('Filecoin.MpoolGetNonce', [sender]);
		await standBy(site);
		assert.equal(await sentByMesh(), 0);
		assert.deepEqual(await site.curio.wallet.alerts(), []);

		await loseCurio(site);
		assert.equal(await sentByMesh(), 2);
		assert.deepEqual(await site.curio.wallet.alerts(), [], "the fees leave the sender above Curio's minimum");
		const pages = notifications(site).filter(({ severity }) => severity === 'critical');
		assert.equal(pages.length, 1, pages.map(({ text }) => text).join('\n\n'));
		site.bench.finish();
	},
);
