/** Probes over real sockets, against the model of a Curio cluster. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { post } from '../../../../../../../src/io/chain/rpc/json-rpc.ts';
import { parseConfig } from '../../../../../../../src/node/base/config/config.ts';
import { minerSoftwareOf, programIn } from '../../../../../../../src/node/base/config/resolve/miner-software.ts';
import { probeProgram } from '../../../../../../../src/node/monitoring/observations/miner-software/probes/probe.ts';
import {
	laggingFullNode,
	processState,
} from '../../../../../../../src/node/monitoring/observations/miner-software/probes/software-faults.ts';
import { PROGRAMS } from '../../../../../../../src/node/programs/index.ts';
import { ResponseTooLate } from '../../../../../../../src/ports/http.ts';
import { startCurio } from '../../../../../../support/programs/curio/real/cluster.ts';
import { ADMIN_TOKEN } from '../../../../../../support/programs/lotus/api.ts';

const RECORD = '[[miner_software]]\nprogram = "curio"\nminers = ["f01000"]\n';
const configOf = (text: string) => parseConfig(text, '/home/config.toml');

async function stateOf(api: string[], { miner = 1000, needsWindow = true } = {}): Promise<string> {
	const [record] = minerSoftwareOf(configOf(`${RECORD}api = ${JSON.stringify(api)}`));
	const probe = await probeProgram(record, { post }, new AbortController().signal);
	return processState('Curio', probe, miner, needsWindow).state;
}

test('a sealing machine does not stand in for the one that proves and mines', async (t) => {
	const { machines } = await startCurio(t, {
		miners: [1000],
		machines: [{ tasks: ['WdPost', 'WinPost'] }, { tasks: ['SDR'] }],
	});
	const api = machines.map(({ url }) => url);
	assert.equal(await stateOf(api), 'works');
	assert.equal(await stateOf(api, { miner: 1001 }), 'down');
	await machines[0].kill();
	assert.equal(await stateOf(api), 'down');
	assert.equal(await stateOf(api, { needsWindow: false }), 'down');
});

test('a refused token is no outage, but a stopped database is', async (t) => {
	const { machines, database } = await startCurio(t, { miners: [1000], machines: [{}] });
	assert.equal(await stateOf([`${ADMIN_TOKEN}:${machines[0].url}`]), 'unknown');
	database.isRunning = false;
	assert.equal(await stateOf([machines[0].url]), 'down');
});

test('a late beacon entry is a fault of Lotus and Venus, but Forest holds it back until its epoch', async () => {
	const [record] = minerSoftwareOf(configOf(`${RECORD}full_nodes = ["http://daemon.invalid:1234"]`));
	const hasFault = async (version: object, beacon?: object): Promise<boolean> => {
		const answers = {
			ChainHead: { result: { Height: 100 } },
			Version: { result: version },
			StateGetBeaconEntry: beacon,
		};
		const answer = ({ json, timeoutMs }) => {
			const [, found] = Object.entries(answers).find(([method]) => JSON.stringify(json).includes(`Filecoin.${method}`));
			if (found === undefined) return Promise.reject(new ResponseTooLate(timeoutMs));
			return Promise.resolve({
				status: 200,
				type: 'application/json',
				body: Buffer.from(JSON.stringify({ jsonrpc: '2.0', id: 1, ...found })),
			});
		};
		const { fullNodes } = await probeProgram(record, { post: answer }, new AbortController().signal);
		assert.equal(fullNodes[0].height, 100);
		return fullNodes[0].beaconError !== undefined;
	};
	const [lotus, venus, forest] = [{ Agent: 'lotus', BlockDelay: 30 }, {}, { Agent: 'forest', BlockDelay: 30 }];
	assert.deepEqual([await hasFault(lotus), await hasFault(venus), await hasFault(forest)], [true, true, false]);
	assert.equal(await hasFault(forest, { error: { code: -32603, message: 'all drand servers failed' } }), true);
});

test("a miner's program comes from its [[miner_software]] entry, or else from an adapter's section", () => {
	assert.equal(programIn(configOf(RECORD), 1001), undefined);
	const config = configOf(`${RECORD}[damocles_worker]`);
	assert.deepEqual([programIn(config, 1000), programIn(config, 1001)], ['curio', 'damocles']);
});

test("a record refuses another program's option, and a miner that is already recorded", () => {
	assert.throws(() => configOf(`${RECORD}repo = "/srv"`), /repo: applies only to program = "lotus"/);
	assert.throws(() => configOf(RECORD + RECORD), /an earlier entry has one of these miners/);
});

test('lotus-miner mines on its first full node that answers, and Curio on its best', () => {
	const lagOf = (program, heights, epoch = -1) => {
		const fullNodes = heights.map((height, index) => ({ host: `lotus-${index}`, height }));
		return laggingFullNode(PROGRAMS[program], { machines: [], fullNodes }, epoch)?.epochsBehind;
	};
	assert.deepEqual([lagOf('lotus', [93, 100]), lagOf('lotus', [undefined, 93], 100)], [7, 7]);
	assert.deepEqual(
		[lagOf('lotus', [100, 93]), lagOf('lotus', [99], 100), lagOf('lotus', [])],
		[undefined, undefined, undefined],
	);
	assert.deepEqual([lagOf('curio', [93, 100]), lagOf('curio', [93, 95], 100)], [undefined, 5]);
});
