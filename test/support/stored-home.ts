/** Runs the home that a release stored, on a paused devnet with the recorded genesis. */
import assert from 'node:assert/strict';
import { execFileSync, fork } from 'node:child_process';
import { once } from 'node:events';
import { copyFile, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { Cluster } from '../../src/cli/demo/cluster.ts';
import { prepareNative, prepareParameters } from '../../src/cli/demo/preparation.ts';
import { signedMessageFromJson } from '../../src/codec/chain/lotus-json.ts';
import { signedMessageCid } from '../../src/codec/chain/message.ts';
import { openHome } from '../../src/node/base/home/home.ts';
import { type CliResult, NOTHING_TO_DISCOVER } from './cli.ts';
import { alertReceiver } from './fakes/alert-receiver.ts';
import { FullNodeProxy } from './fakes/full-node-proxy.ts';
import { dispatch, jsonServer } from './fakes/json-server.ts';
import { freePort } from './free-port.ts';
import { PATIENCE_MS } from './mesh-bench.ts';
import type { Release } from './release.ts';
import { until } from './until.ts';

const SHIFTED_CLOCK = import.meta.resolve('./fakes/shifted-clock.ts');
const MOVED_SERVER = import.meta.resolve('./fakes/moved-server.ts');
const RECORDED_RECEIVER = 'http://127.0.0.1:23506';
const RECORDED_SOFTWARE = 'http://127.0.0.1:23505';
/** The dead machines of the miner software in releases 0.11, 0.12, 0.16 and 0.17. Their stores know them by these addresses. */
const RECORDED_DEAD_MACHINES = ['http://127.0.0.1:23504', 'http://127.0.0.1:23507'];
export const HELD_PROVER = join(import.meta.dirname, 'fakes/held-prover.ts');
const RESIDENT_CLI = join(import.meta.dirname, 'fakes/resident-cli.ts');
/** The values of home.json that a backup does not hold. */
const NOT_IN_BACKUP = ['work', 'invitation', 'mute', 'ack', 'incidents', 'dashboardToken', 'rescue'];

export const eventually = (what: string, holds: () => Promise<boolean>) => until(what, holds, PATIENCE_MS, 200);

/** Unpacks the home, or restores it from its backup, and starts its chain. Call `start` to run the node. */
export async function unpackHome(t: TestContext, release: Release, source: 'home' | 'backup' = 'home') {
	const stored = release.read('home');
	// History and invitations expire, so the processes of this test run at the time of the recording.
	// The backup was taken within a minute of that time, and `restore` refuses one from the future.
	const recordedMs = stored.wallMs + (source === 'backup' ? 60_000 : 0);
	if (stored.wallMs !== undefined) preloadInChildren(t, `${SHIFTED_CLOCK}?byMs=${recordedMs - Date.now()}`);
	const cli = residentCli(t);
	const native = await prepareNative(() => undefined);
	const testParameters = await prepareParameters(native, () => undefined);
	const folder = await mkdtemp(join(tmpdir(), 'poster-release-'));
	const network = stored.roster?.network ?? 'poster-devnet';
	const chainPlan = { genesis: release.read('genesis'), network, startEpoch: stored.epoch };
	const cluster = await Cluster.start(folder, { ...chainPlan, epochMs: 30_000, testParameters, native });
	t.after(async () => {
		await cluster.close();
		await rm(folder, { recursive: true });
	});

	execFileSync('tar', ['xzpf', join(release.dir, 'home.tar.gz'), '-C', folder]);
	await symlink(testParameters, join(folder, 'test-params'));
	await symlink(cluster.chain.started.dir, join(folder, 'devnet'));
	if (source === 'backup') {
		await rm(join(folder, 'home'), { recursive: true });
		const { code, stderr } = await cli('restore', join(release.dir, stored.backup), '--home', join(folder, 'home'));
		assert.equal(code, 0, stderr);
		for (const key of NOT_IN_BACKUP) delete stored[key];
		if (stored.restoredIncident) stored.incidents = { 'its losses': stored.restoredIncident };
	}
	// The other members do not run, and their ports may be in use.
	if (stored.byAddress) await rm(join(folder, 'home/known-addresses.txt'), { force: true });
	const node = cluster.add('stored', await openHome(join(folder, 'home')));
	const editConfig = async (edit: (text: string) => string) =>
		writeFile(node.home.paths.config, edit(await readFile(node.home.paths.config, 'utf8')));
	/** The CIDs that the node has pushed, by sender and nonce. It raises an old message's fee once it sees it in the mpool. */
	const pushed: Record<string, string[]> = {};
	const fullNode = await FullNodeProxy.open(cluster.chain.started.url, (request) => {
		const call = request.slice(request.indexOf('{"jsonrpc"'), request.lastIndexOf('}') + 1);
		const signed = signedMessageFromJson(JSON.parse(call).params[0]);
		const key = `${signed.message.from}/${signed.message.nonce}`;
		pushed[key] = [...(pushed[key] ?? []), signedMessageCid(signed)];
		return false;
	});
	t.after(() => fullNode.close());
	// Only the ports and the directory change: the recorded ones may be in use.
	const { port } = new URL(fullNode.url);
	const receiver = await alertReceiver(t);
	const answers = stored.curio ? { Info: stored.curio.info } : stored.lotusMiner;
	const software = answers && (await recordedSoftware(t, answers));
	if (software) await editConfig((text) => text.replace(RECORDED_SOFTWARE, software.url));
	const dead = stored.writeToken || stored.lotusMiner ? RECORDED_DEAD_MACHINES : [];
	const hasOnlyDeadSoftware = stored.takenOver ?? stored.unfinished;
	for (const url of hasOnlyDeadSoftware ? [...RECORDED_DEAD_MACHINES, RECORDED_SOFTWARE] : dead)
		preloadInChildren(t, `${MOVED_SERVER}?from=${url}&to=http://127.0.0.1:${await freePort()}`);
	await editConfig((text) =>
		text
			.replace(stored.writeToken || hasOnlyDeadSoftware ? /2350[1-3]/g : /2350[1-4]/g, '0')
			.replace(hasOnlyDeadSoftware ? /23500/g : /2350[05]/g, port)
			.replaceAll(RECORDED_RECEIVER, receiver.url)
			.replace(`${stored.root}/`, `${folder}/`),
	);
	// The store has a session for the recorded address. A machine at another address would count as a new one.
	if (stored.standby || stored.pagedWorkers) {
		await editConfig((text) => text.replace(software.url, RECORDED_SOFTWARE));
		preloadInChildren(t, `${MOVED_SERVER}?from=${RECORDED_SOFTWARE}&to=${software.url}`);
	}
	// Each devnet has its own secret.
	if (stored.savedToken) await copyFile(join(folder, 'devnet/token-sign'), join(folder, 'home', stored.savedToken));
	if (stored.writeToken) {
		await copyFile(join(folder, 'devnet/token-write'), join(folder, 'home', stored.writeToken));
		// The loan names its full node by the address.
		const loan = join(folder, 'home/loan.json');
		await writeFile(loan, (await readFile(loan, 'utf8')).replace('23500', port));
	}

	/** The JSON lines of every command that `run` ran. */
	const outputs: Record<string, unknown[]> = {};
	const record = (name: string, ...lines: unknown[]) => {
		outputs[name] = [...(outputs[name] ?? []), ...lines];
	};
	/** Returns the last JSON line. `name` is a key of json-keys.json, such as `sectors NUMBER` or `stop --drain`. */
	const run = async (name: string, ...args: string[]) => {
		const words = name.split(' ').filter((word) => !/^[A-Z]+$/.test(word));
		const { code, stdout, stderr } = await cli(...words, ...args, '--json');
		assert.equal(code, 0, `${name} ${args.join(' ')}: ${stdout} ${stderr}`);
		const lines = stdout
			.trim()
			.split('\n')
			.map((line) => JSON.parse(line));
		record(name, ...lines);
		return lines.at(-1);
	};
	const onHome = (name: string, ...args: string[]) => run(name, ...args, '--home', node.home.paths.root);
	const start = async () => {
		await cluster.startNodes([node.name], []);
		await eventually('the node has scanned its sectors and follows the chain', async () => {
			const { sectors, chain } = await node.status();
			return sectors !== null && chain === 'following';
		});
	};
	return {
		stored,
		folder,
		cluster,
		node,
		receiver,
		software,
		pushed,
		editConfig,
		start,
		outputs,
		record,
		cli,
		run,
		onHome,
	};
}

/** Miner software that gives the recorded answers, and notes the authorization header of each call. */
async function recordedSoftware(t: TestContext, answers: object) {
	const authorizations: string[] = [];
	const methods = Object.fromEntries(Object.entries(answers).map(([name, answer]) => [name, () => answer]));
	// `dispatch` checks the number of parameters.
	if ('ActorSectorSize' in answers) methods.ActorSectorSize = (_miner) => answers.ActorSectorSize;
	const server = await jsonServer((call, { headers }) => {
		authorizations.push(headers.authorization);
		return dispatch('Filecoin', methods, call);
	});
	t.after(() => server.close());
	return { ...server, authorizations };
}

/** Runs one command at a time in a single process, because loading the CLI costs more than most commands. */
function residentCli(t: TestContext) {
	const child = fork(RESIDENT_CLI, { execArgv: [], env: { ...process.env, ...NOTHING_TO_DISCOVER } });
	const exited = new AbortController();
	child.once('exit', (code) => exited.abort(new Error(`the CLI exited with ${code}`)));
	t.after(() => child.kill('SIGKILL'));
	return async (...args: readonly string[]): Promise<CliResult> => {
		child.send({ args, env: { ...process.env, ...NOTHING_TO_DISCOVER } });
		const [result] = await once(child, 'message', { signal: exited.signal });
		return result;
	};
}

/** Restores the recorded webhook URL, to which the stored receipts belong. Its requests still reach `receiver`. */
export async function useRecordedWebhook(t: TestContext, { receiver, editConfig }) {
	await editConfig((text) => text.replaceAll(receiver.url, RECORDED_RECEIVER));
	preloadInChildren(t, `${MOVED_SERVER}?from=${RECORDED_RECEIVER}&to=${receiver.url}`);
}

function preloadInChildren(t: TestContext, url: string) {
	const option = ` --import=${url}`;
	process.env['NODE_OPTIONS'] = (process.env['NODE_OPTIONS'] ?? '') + option;
	t.after(() => {
		process.env['NODE_OPTIONS'] = process.env['NODE_OPTIONS']?.replace(option, '');
	});
}

/** The options that select a deadline with sectors. */
export function firstDeadline(release: Release): string[] {
	const [{ id, sectors }] = release.read('genesis').miners;
	return ['--miner', `f0${id}`, '--deadline', String(sectors[0].deadline)];
}
