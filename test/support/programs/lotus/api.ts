/** The side of lotus-miner that a PoSt worker sees, after node/impl/remoteworker.go and storage/sealer/sched_post.go. */

import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { request } from 'node:http';
import { text } from 'node:stream/consumers';
import { isDeepStrictEqual } from 'node:util';
import { dispatch, jsonServer } from '../../fakes/json-server.ts';
import { recordedCall, recording } from '../../lotus-recordings.ts';
import { PostScheduler } from './scheduler.ts';
import { workerClient } from './worker-calls.ts';

const jwt = (claims: object) =>
	[{ alg: 'HS256', typ: 'JWT' }, claims, randomUUID()]
		.map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
		.join('.');
export const ADMIN_TOKEN = jwt({ Allow: ['read', 'write', 'sign', 'admin'] });
/** The miner calls its workers with a token of its own, which has no read permission. */
export const CALLBACK_TOKEN = jwt({ Allow: ['admin'] });
export const READ_TOKEN = jwt({ Allow: ['read'] });

/** Calls over a real socket. A call of Lotus has no timeout, whereas `fetch` gives up after five minutes. */
export const callWorker = workerClient(CALLBACK_TOKEN, (url, { body, ...options }, signal?: AbortSignal) => {
	const { promise, resolve, reject } = Promise.withResolvers();
	request(url, { ...options, signal, agent: false }, resolve)
		.on('error', reject)
		.end(body);
	return promise.then(text);
});

/** A call without a token has read permission (api/permissioned.go:17). */
function withoutToken(methods, body) {
	const name = body.method.replace('Filecoin.', '');
	if (/^(Session|StartTime|Actor|AuthVerify)/.test(name)) return dispatch('Filecoin', methods, body);
	const error = { code: 1, message: `missing permission to invoke '${name}' (need 'admin')` };
	return { status: 200, json: { jsonrpc: '2.0', id: body.id, error } };
}

export async function fakeLotusMiner({ serve = jsonServer, call = callWorker } = {}) {
	const scheduler = new PostScheduler();
	const methods = {
		Session: () => miner.session,
		ActorAddress: () => 'f01002',
		ActorSectorSize: (_address) => 2048,
		AuthVerify: (token) => {
			assert.ok([ADMIN_TOKEN, miner.token, CALLBACK_TOKEN, READ_TOKEN].includes(token), 'JWT Verification failed');
			return JSON.parse(Buffer.from(token.split('.')[1], 'base64url').toString()).Allow;
		},
		WorkerConnect: async (url) => {
			assert.equal((await call(url, 'Version')) >> 8, 0x0107);
			const session = await call(url, 'Session');
			assert.doesNotMatch(session, /^[0-]+$/);
			assert.ok(!miner.workers.has(session));
			const info = await call(url, 'Info');
			const tasks = Object.keys(await call(url, 'TaskTypes'));
			const kind = ['window', 'winning'].find((one) => tasks.includes(`post/v0/${one}proof`)) ?? 'sealing';
			scheduler.add({ url, session, info, kind });
		},
		// Lotus asks each worker for its tasks, so it lists none for a dead one (storage/sealer/stats.go:24).
		WorkerStats: () =>
			Object.fromEntries(
				[...miner.workers.values()].map(({ session, info, kind, enabled }) => [
					session,
					{
						Info: info,
						Tasks: enabled ? [kind === 'sealing' ? 'seal/v0/fetch' : `post/v0/${kind}proof`] : null,
						Enabled: enabled,
					},
				]),
			),
		ActorAddressConfig: () => miner.addresses,
		StorageList: () => miner.index,
		StorageFindSector: (id, files, _size, _fetch) =>
			Object.values(miner.index)
				.flat()
				.filter(
					(entry) => entry?.Miner === id.Miner && entry.Number === id.Number && (entry.SectorFileType & files) !== 0,
				)
				.map(() => ({ BaseURLs: miner.machines })),
	};
	const server = await serve((body, { url, headers }) => {
		if (headers.authorization === undefined && url === '/rpc/v0') return withoutToken(methods, body);
		if (headers.authorization !== `Bearer ${miner.token}`) return { status: 401, text: '' };
		if (url === '/remote/vanilla/single') return miner.vanilla(body);
		return url === '/rpc/v0' ? dispatch('Filecoin', methods, body) : { status: 404, text: '' };
	});
	const miner = {
		close: server.close,
		token: ADMIN_TOKEN,
		methods,
		apiInfo: `${ADMIN_TOKEN}:/ip4/127.0.0.1/tcp/${server.port}/http`,
		target: { href: `${server.url}/rpc/v0`, label: `${server.url}/rpc/v0`, token: ADMIN_TOKEN },
		session: randomUUID(),
		scheduler,
		workers: scheduler.workers,
		addresses: {
			PreCommitControl: null,
			CommitControl: null,
			TerminateControl: null,
			DealPublishControl: null,
			DisableOwnerFallback: false,
			DisableWorkerFallback: false,
		},
		index: recordedCall('miner-storage', 'StorageList').response.json.result,
		machines: [`${server.url}/remote`],
		/** Knows only the requests that Lotus's own worker sent, field for field. */
		vanilla: (body) => {
			const known = ['window-post', 'winning-post']
				.flatMap(recording)
				.find(({ request }) => isDeepStrictEqual(request.json, body));
			return (known ?? recording('vanilla-missing-sector')[0]).response;
		},
		worker: (kind: string) => scheduler.enabled(kind)[0],
		restart: () => {
			miner.session = randomUUID();
			miner.workers.clear();
		},
		heartbeat: () => scheduler.watch((url) => call(url, 'Session')),
	};
	return miner;
}
