import assert from 'node:assert/strict';
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'smol-toml';
import { renderSenders } from '../../../../../src/cli/render/senders.ts';
import { addressBytes, addressText, parseAddress } from '../../../../../src/codec/chain/address.ts';
import { PosterError } from '../../../../../src/domain/errors.ts';
import { loadConfig } from '../../../../../src/node/base/config/config.ts';
import { createKeyFile } from '../../../../../src/node/setup/senders/key-files.ts';
import { ownerSteps } from '../../../../../src/node/setup/senders/owner-steps.ts';
import { addWallet } from '../../../../../src/node/setup/senders/submitter-config.ts';
import { SENDER } from '../../../../support/founder.ts';
import { faultOf, findCommands } from '../../../../support/program-commands.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';

const root = temporaryFolder('poster-senders-');
const keys = join(root, 'keys');
await mkdir(keys);

test('commands that race for a key file get the same key', async () => {
	const addresses = await Promise.all([1, 2, 3].map(() => createKeyFile(join(keys, 'f01000.key'))));
	assert.deepEqual([new Set(addresses).size, await readdir(keys)], [1, ['f01000.key']]);
});

test("the key directory joins the config's wallets, and the comments stay", async () => {
	const file = join(root, 'config.toml');
	for (const [submitter, wallets] of [
		['', [keys]],
		['[submitter] # mine\nmax_fee_fil = "1"', [keys, 'node']],
		['[submitter]\n# wallets = ["old"]\nwallets = [\n"node", # first\n]', [keys, 'node']],
		['[submitter]\nminers = [{ miner = "f01000", wallet = "node" }]', undefined],
	]) {
		const text = `# why\n[chain]\nurl = "http://127.0.0.1:1/rpc/v1"\n${String(submitter)}`;
		await writeFile(file, text);
		assert.equal((await addWallet(file, keys)) !== undefined, wallets !== undefined);
		const written = await readFile(file, 'utf8');
		assert.deepEqual(written.match(/#.*/g), text.match(/#.*/g));
		if (wallets === undefined) assert.equal(written, text);
		else assert.deepEqual((await loadConfig(file)).submitter.wallets, wallets);
	}
});

/** The errors have the texts of Lotus. */
function fullNode(controls, isMultisig) {
	return async (method, _params, read) => {
		if (method === 'StateGetActor') throw new PosterError('chain-rpc', 'resolution lookup failed: actor not found');
		if (method === 'StateAccountKey' && isMultisig)
			throw new PosterError('chain-rpc', 'failed to get account actor state for f0100');
		if (method === 'StateAccountKey') return read(SENDER);
		const sizes = { WindowPoStProofType: 13, SectorSize: 2 ** 35, WindowPoStPartitionSectors: 2349 };
		return read({ Owner: 'f0100', Worker: 'f0101', ControlAddresses: controls, ...sizes });
	};
}
const entry = { miner: 1000, sender: SENDER };

test("each owner's command keeps the control addresses", async () => {
	for (const [tool, start] of [
		['lotus-miner', 'lotus-miner --actor f01000 actor control set'],
		['sptool', 'sptool --actor f01000 actor control set'],
		['damocles-manager', 'damocles-manager util sealer actor --miner f01000 control set'],
	]) {
		const { control } = await ownerSteps(fullNode(['f0102', 'f0103']), entry, tool);
		assert.equal(control, `${start} --really-do-it f0102 f0103 ${SENDER}`);
	}
	const params = `824200658242006655${addressBytes(parseAddress(SENDER)).toHex()}`;
	const { control } = await ownerSteps(fullNode(['f0102'], true), entry, 'sptool');
	assert.equal(control, `lotus msig propose f0100 f01000 0 3 ${params}`);
	const unknown = await ownerSteps(fullNode(['f0102']), entry, undefined);
	assert.equal(unknown.control, `lotus send --from ${SENDER} --method 3 --params-hex ${params} f01000 0`);
	assert.match(unknown.warning, /software is unknown.*--tool/);
	const full = Array.from({ length: 10 }, (_, i) => `f0${200 + i}`);
	assert.match((await ownerSteps(fullNode(full), entry, 'sptool')).warning, /maximum of 10/);
});

test("only Curio's miners get the steps that keep it quiet, and those come before the owner's command", async () => {
	const textFor = async (tool) => {
		const row = { miner: 'f01000', sender: SENDER, keyFile: '/my keys/a.key', created: true, inRoster: false, tool };
		return renderSenders(
			{ keys, miners: [{ ...row, ...(await ownerSteps(fullNode([]), entry, tool)) }], steps: [] },
			[],
		);
	};
	const curio = await textFor('sptool');
	assert.match(
		curio,
		/Send 6 FIL.*wallet import '\/my keys\/a.key'.*TerminateControl.*Restart.*can terminate.*sptool --actor/s,
	);
	assert.deepEqual(findCommands(curio).map(faultOf), Array(5).fill(undefined));
	// A running Curio rewrites its layer without comments, and with a table at the end of each block.
	const layer = '[[Addresses]]\n  MinerAddresses = ["f01000"]\n  [Addresses.BalanceManager]\n';
	const [, header, line] = /directly below each (\S+) line.*\n(.*)/.exec(curio);
	assert.deepEqual(parse(layer.replace(header, `${header}\n${line}`)).Addresses[0].TerminateControl, [SENDER]);
	assert.doesNotMatch(curio, /config edit/, 'that command saves a layer that Curio cannot parse');
	assert.doesNotMatch(curio, /lotus-miner/);
	assert.doesNotMatch(await textFor('lotus-miner'), /Curio|sptool|import/);
	assert.doesNotMatch(await textFor(undefined), /Curio|sptool|lotus-miner|damocles/);
});

test("a contract gets GLIF's command, and Forest's answers are read", async () => {
	const onForest = (ownerKey, tool) => {
		const answers = { StateGetActor: () => null, StateAccountKey: ownerKey };
		const call = async (method, params, read) =>
			method in answers ? read(await answers[method]()) : fullNode(['f0102'])(method, params, read);
		return ownerSteps(call, entry, tool, 'forest');
	};
	assert.partialDeepStrictEqual(
		await onForest(() => addressText({ protocol: 4, payload: new Uint8Array(21).fill(10) }), 'sptool'),
		{
			fund: `forest-wallet --remote-wallet send ${SENDER} 6`,
			control: `glif agent miners change-worker f01000 f0101 f0102 ${SENDER}`,
		},
	);
	const multisig = await onForest(() => Promise.reject(new PosterError('chain-rpc', 'Unknown actor code bafk2bzace')));
	assert.match(multisig.control, /msig propose/);
	assert.match((await onForest(() => SENDER)).control, /^lotus --force-send send /);
});
