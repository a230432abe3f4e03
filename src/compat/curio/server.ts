/** Acts as Curio's cuzk daemon. Curio calls only `Prove`, with ready vanilla proofs (lib/ffi/cuzk_funcs.go). */
import { subscribe } from 'node:diagnostics_channel';
import type { ServerHttp2Stream } from 'node:http2';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import * as grpc from '@grpc/grpc-js';
import { toHex } from '../../codec/hex.ts';
import { assert, isPosterError, PosterError } from '../../domain/errors.ts';
import { actorId, hex32 } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import { proofShape } from '../../domain/proof.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Log } from '../../ports/log.ts';
import type { ProofService } from '../../ports/proof-service.ts';
import { Semaphore } from '../../ports/semaphore.ts';
import { allowList, hostPort, listenError, parseListen } from '../listen.ts';
import { OpenCalls } from '../open-calls.ts';
import {
	decodeProveRequest,
	encodeProveResponse,
	PROOF_KINDS,
	PROVE_PATH,
	type ProveRequest,
	type ProveResult,
	STATUS,
} from './messages.ts';

export interface CurioPorts {
	readonly service: ProofService;
	readonly clock: Clock;
	readonly log: Log;
	readonly onRequest?: () => void;
}

export interface CurioServer extends AsyncDisposable {
	readonly address: string;
}

const RANDOMNESS_BYTES = 32;
const WINDOW_BYTES = 4 * 1024 * 1024;

// With HTTP/2's default window of 64 KiB, a partition needs about a thousand round trips. The gRPC library has no server
// option for it. This is the only HTTP/2 server in the process.
subscribe('http2.server.stream.start', (message) => {
	const { session } = (message as { readonly stream: ServerHttp2Stream }).stream;
	if (session === undefined || session.state.effectiveLocalWindowSize === WINDOW_BYTES) return;
	session.setLocalWindowSize(WINDOW_BYTES);
	session.settings({ initialWindowSize: WINDOW_BYTES });
});

/** Disposing the server lets its calls finish briefly, then cancels them. Rejects `port-in-use` or `config-invalid`. */
export async function startCurioServer(
	ports: CurioPorts,
	{ listen, allow }: { readonly listen: string; readonly allow: readonly string[] },
): Promise<CurioServer> {
	// The library would write plain text into the JSON log.
	grpc.setLogVerbosity(grpc.logVerbosity.NONE);
	const server = new grpc.Server({
		'grpc.max_receive_message_length': limits.curioMessageBytes,
		'grpc.max_concurrent_streams': limits.curioWindowCalls + limits.winningRequests,
		'grpc.keepalive_time_ms': limits.curioKeepaliveMs,
		'grpc.enable_channelz': 0,
		interceptors: [onlyFrom(allowList(allow))],
	});
	const room = new Semaphore(limits.curioPartitions);
	const handle: grpc.handleUnaryCall<Buffer, ProveResult> = (call, respond) => {
		ports.onRequest?.();
		const left = new AbortController();
		call.once('cancelled', () =>
			left.abort(new PosterError('request-cancelled', 'the caller left', { advice: 'No action is needed.' })),
		);
		// The library emits this event at the end of every call, and releases its two copies of the message afterwards.
		if (call.request.length >= limits.curioCollectBytes)
			call.once('cancelled', () => ports.clock.after(0, collectGarbage));
		answer(ports, room, call.request, left.signal).then(
			(result) => respond(null, result),
			(error: unknown) => {
				ports.log.error({ error }, 'unexpected error in a cuzk call');
				respond({ code: grpc.status.INTERNAL, details: 'unexpected error; see the log of poster-node' });
			},
		);
	};
	server.register(PROVE_PATH, handle, encodeProveResponse, (bytes) => bytes, 'unary');
	const port = await new Promise<number>((resolve, reject) => {
		server.bindAsync(listen, grpc.ServerCredentials.createInsecure(), (error, bound) => {
			if (error === null) resolve(bound);
			else reject(listenError('curio.listen', listen, error));
		});
	});
	const address = hostPort(parseListen(listen).host, port);
	ports.log.info({ address }, 'listening for Curio');
	const close = async (): Promise<void> => {
		const calls = new OpenCalls();
		calls.add(new Promise((resolve) => server.tryShutdown(resolve)));
		await calls.finish();
		server.forceShutdown();
	};
	return { address, [Symbol.asyncDispose]: close };
}

/** V8 collects rarely on an idle node, so the buffers of one partition would remain when the next one arrives. */
function collectGarbage(): void {
	setFlagsFromString('--expose-gc');
	runInNewContext('gc()');
}

/** Refuses other callers before reading their message. */
function onlyFrom(isAllowed: (address: string | undefined) => boolean): grpc.ServerInterceptor {
	return (_method, call) =>
		new grpc.ServerInterceptingCall(call, {
			start: (start) =>
				start({
					onReceiveMetadata: (metadata, next) => {
						const { remoteAddress } = call.getConnectionInfo();
						const details = `${remoteAddress} is not listed in curio.allow of this poster-node`;
						if (isAllowed(remoteAddress)) next(metadata);
						else call.sendStatus({ code: grpc.status.PERMISSION_DENIED, details });
					},
				}),
		});
}

/** Every refusal is FAILED, the only status whose message Curio logs (lib/cuzk/client.go). */
async function answer(
	{ service, clock }: CurioPorts,
	room: Semaphore,
	message: Buffer,
	signal: AbortSignal,
): Promise<ProveResult> {
	const startedMs = clock.now();
	let jobId = '';
	try {
		const request = decodeProveRequest(message);
		jobId = request.requestId;
		const proof = await prove(service, room, request, signal);
		return { jobId, status: STATUS.completed, proof, totalMs: clock.now() - startedMs };
	} catch (error) {
		if (!isPosterError(error)) throw error;
		const errorMessage = `poster-node: ${error.message} (${error.code}). ${error.advice ?? ''}`.trim();
		return { jobId, status: STATUS.failed, errorMessage, totalMs: clock.now() - startedMs };
	}
}

async function prove(
	service: ProofService,
	room: Semaphore,
	request: ProveRequest,
	signal: AbortSignal,
): Promise<Uint8Array> {
	const { proofKind, registeredProof: proofType, sectorSize, minerId, randomness, vanillaProofs: vanilla } = request;
	const kind = PROOF_KINDS[proofKind] ?? proofKind;
	if (kind !== 'WINDOW_POST_PARTITION' && kind !== 'WINNING_POST') {
		throw new PosterError(
			'request-unsupported',
			`proof kind ${kind} is not supported, only WindowPoSt and WinningPoSt`,
			{
				advice: 'Set Cuzk.Address only on Curio machines that run no PoRep, Snap or proof market tasks.',
			},
		);
	}
	if (sectorSize !== 0 && sectorSize !== proofShape(proofType).sectorSize) {
		throw new PosterError('request-invalid', `sector_size ${sectorSize} does not match registered_proof ${proofType}`, {
			advice: 'registered_proof must be a RegisteredPoStProof as go-state-types numbers it.',
		});
	}
	// One extra byte is enough for the service to refuse a longer value.
	const seed = hex32(toHex(randomness.subarray(0, RANDOMNESS_BYTES + 1)));
	const wanted = { source: 'curio', proofType, miner: actorId(minerId), randomness: seed, vanilla };
	if (kind === 'WINNING_POST') return service.proveWinning(wanted, signal);
	// Curio gives up a partition after five errors, so a call waits unless it would take the streams that a block needs.
	if (limits.curioPartitions + room.queued >= limits.curioWindowCalls) {
		throw new PosterError('request-too-many', `${limits.curioWindowCalls} WindowPoSt calls are already open`, {
			advice: 'Divide the Curio machines among several nodes with [curio].',
		});
	}
	const release = await room.acquire(signal);
	const { proof } = await service.proveWindow(wanted, signal).finally(release);
	assert(proof !== null, 'ready vanilla proofs are never skipped');
	return proof;
}
