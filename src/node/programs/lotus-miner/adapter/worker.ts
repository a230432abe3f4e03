/**
 * Presents the mesh to lotus-miner as PoSt workers. Lotus gives only WindowPoSt to a worker that offers both proofs,
 * so each kind registers separately, at `/<miner index>/<kind>/<session>/rpc/v0`.
 */

import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import { minerVerifier, permissionsOf } from '../../../../miner-protocols/auth.ts';
import { type Handler, NOT_FOUND, serveHttp } from '../../../../miner-protocols/http.ts';
import { parseRequest, UNCHECKED_REQUEST_BYTES } from '../../../../miner-protocols/input.ts';
import { hostPort } from '../../../../miner-protocols/listen.ts';
import { type AdapterPorts, errorText, poll } from '../../../../miner-protocols/ports.ts';
import { RpcClient, type RpcTarget } from '../../../../miner-protocols/rpc-client.ts';
import { type CheckVanilla, RemoteReader } from '../../../../miner-protocols/storage/remote-reader.ts';
import type { Listener } from '../../../../ports/http.ts';
import { generateWindow, generateWinning } from './prove.ts';
import { CLOSED_SESSION, Registration } from './registration.ts';
import { answerRpc, type Methods } from './rpc-server.ts';
import { TASK_TYPES, type WorkerKind, workerInfo } from './worker-info.ts';

export interface LotusWorkerOptions {
	readonly miners: readonly RpcTarget[];
	readonly kinds: readonly WorkerKind[];
	readonly listen: string;
	/** The `host:port` at which the miners reach the listener. */
	readonly announce?: string | undefined;
	/** This node's name in the roster. */
	readonly name: string;
	readonly check: CheckVanilla;
}

interface Worker {
	readonly path: string;
	readonly registration: Registration;
	readonly methods: Methods;
}

/** 1.7.0, `WorkerAPIVersion0` of Lotus. The miner requires the same major and minor version. */
const API_VERSION = 0x01_07_00;
const RPC_PATH = /^(?:(\/\d+\/\w+)\/([\da-f-]{36}))?\/rpc\/v0$/;

/** Rejects `port-in-use`, `config-invalid`. A miner that is down only raises an alarm. */
export async function startLotusWorker(ports: AdapterPorts, options: LotusWorkerOptions): Promise<Listener> {
	const workers = options.miners.flatMap((target, index) => {
		const rpc = new RpcClient(target, ports.http);
		const reader = new RemoteReader(rpc, options.check, ports.clock);
		return options.kinds.map((kind): Worker => {
			const registration = new Registration(ports, rpc, kind);
			return { path: `/${index}/${kind}`, registration, methods: methodsOf(ports, registration, reader, options.name) };
		});
	});
	const listener = await serveHttp(ports.http, 'lotus_worker.listen', options.listen, handlerOf(workers));
	const isWildcard = ['0.0.0.0', '::'].includes(listener.host);
	const stopping = new AbortController();
	const { signal } = stopping;
	for (const { path, registration } of workers) {
		const { rpc, adapter } = registration;
		const urlOf = (session: string): string => {
			const host = (isWildcard ? rpc.localAddress : undefined) ?? listener.host;
			return `http://${options.announce ?? hostPort(host, listener.port)}${path}/${session}/rpc/v0`;
		};
		const noFallbackNote = (): string => (registration.hasFallback ? '' : ` ${registration.whyNoFallback}`);
		poll(ports, adapter, () => registration.update(urlOf, signal), signal, noFallbackNote);
	}
	const close = async (): Promise<void> => {
		if (!signal.aborted) {
			stopping.abort();
			await Promise.all(workers.map(({ registration }) => registration.leave()));
		}
		await listener.close();
	};
	return { ...listener, close, [Symbol.asyncDispose]: close };
}

/** Plain `/rpc/v0` is the first worker, for the `lotus-worker` CLI. */
function handlerOf(workers: readonly Worker[]): Handler {
	return async (request, signal) => {
		const match = RPC_PATH.exec(request.url ?? '');
		if (match === null || request.method !== 'POST') return NOT_FOUND;
		const [, path, session] = match;
		const worker = workers.find((candidate) => path === undefined || candidate.path === path);
		// A lotus-miner still checks a worker that an earlier config registered. We cannot verify its token without showing
		// it to another miner. So we skip that, and answer only that the session is closed.
		if (worker === undefined)
			return answerRpc(request, ['admin'], { Session: () => CLOSED_SESSION }, signal, UNCHECKED_REQUEST_BYTES);
		const { registration, methods } = worker;
		const permissions = await permissionsOf(request, [minerVerifier(registration.rpc)], signal);
		if (permissions === undefined) return { status: 401, bytes: new Uint8Array() };
		const Session = (): string => (session === undefined ? registration.session : registration.heartbeat(session));
		return answerRpc(request, permissions, { ...methods, Session }, signal);
	};
}

function methodsOf(ports: AdapterPorts, registration: Registration, reader: RemoteReader, name: string): Methods {
	const { kind } = registration;
	const processSession = randomUUID();
	const proofMethod =
		(generate: typeof generateWindow): Methods[string] =>
		async (params, signal) => {
			const { miner } = registration;
			try {
				return await registration.run(() => generate({ ...ports, miner, reader, registration }, params, signal));
			} catch (error) {
				if (!signal.aborted) ports.log.warn({ miner, kind, reason: errorText(error) }, 'a lotus-miner request failed');
				throw error;
			}
		};
	return {
		Version: () => API_VERSION,
		ProcessSession: () => processSession,
		Info: () => workerInfo(name, kind, registration.slots),
		TaskTypes: () => ({ [TASK_TYPES[kind]]: {} }),
		Paths: () => null,
		// `lotus-worker stop` calls this before `Shutdown`.
		StorageDetachAll: () => null,
		Enabled: () => registration.enabled,
		SetEnabled: (params) => {
			[registration.enabled] = parseRequest(z.tuple([z.boolean()]), params);
		},
		// The node keeps running, because it may have other roles.
		Shutdown: () => {
			registration.enabled = false;
		},
		GenerateWindowPoSt: proofMethod(generateWindow),
		GenerateWinningPoSt: proofMethod(generateWinning),
	};
}
