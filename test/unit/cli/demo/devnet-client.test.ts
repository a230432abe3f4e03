import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DevnetClient } from '../../../../src/cli/demo/devnet-client.ts';
import { actorId, deadlineIndex } from '../../../../src/domain/ids.ts';
import { jsonServer } from '../../../support/fakes/json-server.ts';

test('a dispute counts as survived only if the proof verified', async (t) => {
	/** Of three disputes, one finds a valid proof and one finds no proof. Both exit with code 16. */
	const counts = [
		{ lost: 1, survived: 4, refused: 0 },
		{ lost: 2, survived: 5, refused: 1 },
	];
	const answers: Readonly<Record<string, () => unknown>> = {
		'Devnet.Stats': () => ({ disputes: counts.shift() }),
		'Filecoin.StateMinerDeadlines': () => [{ DisputableProofCount: 3 }],
		'Filecoin.MpoolGetNonce': () => 0,
		'Filecoin.WalletSignMessage': () => ({}),
		'Filecoin.MpoolPush': () => ({ '/': 'cid' }),
		'Filecoin.StateWaitMsg': () => ({ Receipt: { ExitCode: 16 }, Height: 1 }),
	};
	const { url, close } = await jsonServer(({ method }) => ({ status: 200, json: { result: answers[method]?.() } }));
	t.after(close);
	const faucet = 'f134buwikwmjplvsoy67d26ypp6q5ekhu7qap6hwq';
	const desk = new DevnetClient({ url, urls: [url], dir: '', testParameters: '', faucet, miners: [] }, 'token');
	assert.deepEqual(await desk.disputeAll(actorId(1000), deadlineIndex(0)), { made: 3, survived: 1, lost: 1 });
});
