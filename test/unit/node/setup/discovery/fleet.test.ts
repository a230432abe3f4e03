/** The readers that `init --from` and `roster miner import` share. */
import assert from 'node:assert/strict';
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { withoutSender } from '../../../../../src/domain/roster.ts';
import { parseConfig } from '../../../../../src/node/base/config/config.ts';
import { configText } from '../../../../../src/node/base/config/show/template.ts';
import { attachmentFor } from '../../../../../src/node/setup/discovery/attach.ts';
import { draftConfig } from '../../../../../src/node/setup/discovery/draft.ts';
import { checkImport, readImport } from '../../../../../src/node/setup/discovery/import.ts';
import { surveyMachine } from '../../../../../src/node/setup/discovery/survey.ts';
import { NOTHING_TO_DISCOVER } from '../../../../support/cli.ts';
import { ADMIN_TOKEN, fakeLotusMiner } from '../../../../support/programs/lotus/api.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';

const root = temporaryFolder('poster-fleet-readers-');
const at = (path) => join(root, path);
const storageJson = (...paths) => JSON.stringify({ StoragePaths: paths.map((path) => ({ Path: at(path) })) });
const thread = (plan, more = '') => `[[sealing_thread]]\nplan = "${plan}"\n${more}\n`;

for (const [path, text] of Object.entries({
	'a/sealed/s-t01001-1': 'x'.repeat(2048),
	'b/update/s-t01002-1': 'x'.repeat(2048),
	'c/sealed/.keep': '',
	'miner-a/config.toml':
		'[Proving]\n#SingleCheckTimeout = "1m"\nParallelCheckLimit = 8\n[Fees]\nMaxWindowPoStGasFee = "10"',
	'miner-a/storage.json': storageJson('a'),
	'miner-b/config.toml': '[sealing]\n[Addresses]\n[fees]\nmaxwindowpostgasfee = "2 FIL"',
	'miner-b/storage.json': storageJson('b'),
	'miner-c/config.toml': '[Sealing]',
	'miner-c/storage.json': storageJson('c'),
	'broken/storage.json': '{',
	'curio/base.toml':
		'[Subsystems]\nWindowPostMaxTasks = 2\n[Proving]\n[[Addresses]]\nMinerAddresses = ["t02000"]\n[[Addresses]]\n#MinerAddresses = ["t09"]\nmineraddresses = ["f02001"]',
	'curio/storage.json': storageJson('a'),
	'layers/fees.toml': '[Fees]\nMaxWindowPoStGasFee = "7 FIL"',
	'layers/other.toml': '[[Addresses]]\nDisableOwnerFallback = true\n[[Addresses]]\nMinerAddresses = ["f02002"]',
	'layers/sealing.toml': '[Fees]\nMaximizeFeeCap = false\n[[Addresses]]\nCommitControl = ["f0300"]\n[[Addresses]]',
	'no-stores/config.toml': '[Proving]\nDisableBuiltinWindowPoSt = true',
	'layers/bad.toml': '[[Addresses]]\nMinerAddresses = ["f02000", "f0x"]',
	'one/sector-manager.cfg': `[Common.Proving]\nParallelCheckLimit = 1\n[[Common.PersistStores]]\nPath = "${at('a')}"\n[[Miners]]\n#Actor = 10086\n[[Miners]]\nactor = 3000\n[Miners.PoSt]\nEnabled = false\nGasFeeCap = "5 nanoFIL"`,
	'two/sector-manager.cfg': `[[Common.PersistStores]]\nPath = "${at('b')}"\n[[Miners]]\nActor = 3001`,
	'worker.toml': [
		'[sealing]\nallowed_miners = [4000]\nallowed_sizes = ["32GiB"]\n',
		thread('wdpost'),
		thread('wdpost', 'sealing.allowed_miners = [4001]'),
		thread('wdpost', 'location = "hot"\nsealing.allowed_miners = [9]'),
		thread('sealer', 'sealing.allowed_miners = [4003]'),
		'[[processors.window_post]]\ncgroup.cpuset = "0-3"\nnuma_preferred = 0\nenvs = { CUDA_VISIBLE_DEVICES = "1", RUST_LOG = "s3cret" }\n',
		`[[processors.window_post]]\nbin = "${process.execPath}"\ncgroup.cpuset = "4,5"\nstable_wait = "20s"`,
	].join(''),
	'hot/config.toml': '[sealing]\nallowed_miners = [4002]',
	'open.toml': `[sealing]\nallowed_miners = [4000]\n${thread('wdpost', 'sealing.allowed_miners = []')}${thread('wdpost', 'sealing.Allowed_Miners = [9]')}[[processors.window_post]]\ncgroup.cpuset = "2"`,
	'list.txt': '\uFEFFMiner\r\nf05000, t05001\r\n5002\r\nf05000\r\n',
	'typo.toml': thread('WdPost'),
	'empty/sector-manager.cfg': '#[[Miners]]',
	'bad.txt': 'f05000\nf05oo1\n',
	'proc/1/comm': 'lotus-miner\n',
	'proc/1/cmdline': ['lotus-miner', '--miner-repo', at('miner-b'), 'run'].join('\0'),
})) {
	await mkdir(dirname(at(path)), { recursive: true });
	await writeFile(at(path), text);
}

const read = (...paths) => readImport(paths.map(at), NOTHING_TO_DISCOVER);

async function draft(...paths) {
	const env = { ...NOTHING_TO_DISCOVER, PATH: root, POSTER_NATIVE_CUDA: process.execPath };
	const survey = await surveyMachine({ from: paths.map(at) }, env, at('config.toml'));
	const miners = survey.findings.get('miners');
	const options = { file: at('config.toml'), miners: miners.map(withoutSender), machine: { memoryBytes: 2 ** 38 } };
	const { config, notes } = await draftConfig(survey, options);
	return { miners, config, notes: notes.join('\n') };
}

test('several lotus-miner repos and a list add up', async () => {
	const { miners, config, notes } = await draft('miner-a', 'miner-b/config.toml', 'list.txt');
	assert.deepEqual(miners.toSorted(), [1001, 1002, 5000, 5001, 5002]);
	assert.deepEqual(config.storage.paths, [at('a'), at('b')]);
	assert.match(notes, /miner-a\/config.toml that are not taken: Proving.ParallelCheckLimit$/m);
	assert.match(notes, /MaxWindowPoStGasFee \(10\) is not taken/);
});

test('a note names the miners of --from that --miner overrules', async () => {
	const flags = { miner: [5000], from: [at('list.txt')] };
	const { findings } = await surveyMachine(flags, NOTHING_TO_DISCOVER, at('config.toml'));
	assert.match(findings.notes.join(), /Skipped f05001 and f05002 of --from/);
});

test('a machine that joins beside a second lotus-miner gets no advice to use --from, which `start` lacks', async () => {
	const env = { ...NOTHING_TO_DISCOVER, LOTUS_MINER_PATH: at('miner-a') };
	const { findings } = await surveyMachine({ bootstrap: ['host:4101'] }, env, at('config.toml'), at('proc'));
	assert.match(findings.notes.join(), /Skipped the lotus-miner that runs in \S+miner-b\. .*\[storage\] paths/);
	assert.doesNotMatch(findings.notes.join(), /--from/);
});

test('storage paths name the miners only if nothing else does', async () => {
	assert.deepEqual((await read('a', 'b')).get('miners'), [1001, 1002]);
	assert.deepEqual((await read('curio/storage.json')).get('miners'), [1001]);
	assert.deepEqual((await read('a', 'list.txt')).get('miners'), [5000, 5001, 5002]);
});

test('a Curio layer gives its miners and the storage.json beside it, also without --attach', async () => {
	const { miners, config, notes } = await draft('curio/base.toml');
	assert.deepEqual([miners, config.storage.paths], [[2000, 2001], [at('a')]]);
	assert.match(notes, /not taken: Subsystems.WindowPostMaxTasks$/m);
});

test("an attached node keeps the fee and address settings of Curio's layers", async () => {
	const attached = async (...paths) => {
		const file = at('config.toml');
		const survey = await surveyMachine({ from: paths.map(at), attach: 'curio' }, NOTHING_TO_DISCOVER, file);
		return parseConfig(configText((await attachmentFor('curio', survey, root)).sections), file).curio;
	};
	assert.equal((await attached('curio/base.toml')).maxFeeFil, 5n * 10n ** 18n);
	assert.equal((await attached('layers/sealing.toml')).maxFeeFil, undefined);
	assert.partialDeepStrictEqual(
		await attached('curio/base.toml', 'layers/other.toml', 'layers/sealing.toml', 'layers/fees.toml'),
		{
			maxFeeFil: 7n * 10n ** 18n,
			maximizeFeeCap: false,
			addresses: [{ miners: [2000], reserved: ['f0300'], disableOwnerFallback: true }],
		},
	);
});

test('an attached node keeps a lotus-miner repo that has no stores', async (t) => {
	const miner = await fakeLotusMiner();
	t.after(() => miner.close());
	await writeFile(at('no-stores/api'), miner.target.href);
	await writeFile(at('no-stores/token'), ADMIN_TOKEN, { mode: 0o600 });
	const flags = { from: [at('no-stores')], attach: 'lotus', miner: [1000] };
	const survey = await surveyMachine(flags, NOTHING_TO_DISCOVER, at('config.toml'));
	const { sections } = await attachmentFor('lotus', survey, root);
	assert.deepEqual(parseConfig(configText(sections), at('config.toml')).lotusWorker.repos, [at('no-stores')]);
});

test('Curio layers are stacked on base', async () => {
	const findings = await read('layers/other.toml', 'layers/fees.toml', 'curio/base.toml');
	assert.deepEqual([findings.get('miners'), findings.get('maxFee')], [[2000, 2002], '7 FIL']);
	assert.match(findings.notes.join(), /Skipped f02001: as in Curio/);
});

test('two Damocles managers add up, and their PoSt settings are named', async () => {
	const { miners, config, notes } = await draft('one', 'two');
	assert.deepEqual(miners, [3000, 3001]);
	assert.deepEqual(config.storage.paths.toSorted(), [at('a'), at('b')]);
	assert.match(notes, /not taken: Common.Proving.ParallelCheckLimit, Miners.PoSt.Enabled, Miners.PoSt.GasFeeCap$/m);
	assert.match(notes, /turns PoSt off for f03000/);
});

test("a worker's WindowPoSt threads and cpusets restrict the slots", async () => {
	const { miners, config, notes } = await draft('worker.toml', 'a');
	assert.deepEqual(miners, [4000, 4001, 4002, 4003]);
	const filter = { miners: [4000, 4001, 4002], proofTypes: [13] };
	assert.deepEqual(config.prover.slots[0], { kind: 'gpu', device: 1, cpus: '0-3', ...filter });
	assert.partialDeepStrictEqual(config.prover.external, [
		{ args: ['processor', 'window_post'], cpus: '4,5', readyTimeoutMs: 20_000, ...filter },
	]);
	assert.match(notes, /not taken: processors.window_post.numa_preferred, processors.window_post.envs.RUST_LOG$/m);
	assert.match(notes, /do not accept f04003/);
	assert.doesNotMatch(notes, /s3cret/);
});

test("an empty list allows every miner, and the case of a worker's keys matters", async () => {
	const { miners, config } = await draft('open.toml');
	assert.deepEqual([miners, config.prover.slots], [[4000], [{ kind: 'cpu', cpus: '2' }]]);
});

test('a file that has no effect is named', async () => {
	const { notes } = await read('two', 'typo.toml', 'empty');
	assert.match(notes.join(), /typo.toml has the unknown plan "WdPost".*Nothing is taken from \S+empty/);
});

test('one bad path among good ones stops both commands and is named', async () => {
	for (const [path, message] of [
		['bad.txt', /bad.txt: line 2: .*f05oo1/],
		['layers/bad.toml', /bad.toml: addresses.0.mineraddresses.1/],
		['broken', /broken\/storage.json is not a valid/],
		['miner-c', /cannot find the miner of \S+miner-c$/],
		['none', /none does not exist/],
	]) {
		for (const command of [read, draft]) await assert.rejects(command('two', path), { message });
	}
});

test("the advice after an import keeps a member's other miners", async () => {
	const roster = { network: 'mainnet', peers: [{ name: 'disks', miners: [1000] }] };
	const notes = await checkImport(await read(), [1001], { roster, config: undefined, env: {} });
	assert.match(notes.join(), /disks.*`poster-node roster set NAME --add-miners LIST`/);
});
