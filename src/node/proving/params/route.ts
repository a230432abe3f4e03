/**
 * `GET /params/:peer/:name` proxies a member's parameter file, because the CLI has no mesh connection of its own. It
 * supports range requests so that a download can resume.
 */

import type { HttpBindings } from '@hono/node-server';
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import type { NodeId } from '../../../domain/ids.ts';
import type { Roster } from '../../../domain/roster.ts';
import type { ControlServer } from '../../base/control/server.ts';
import type { PeerFile } from './exchange.ts';

/** Concurrent transfers from peers per node. */
const PARAMS_TRANSFERS = 4;

export interface ParamsSource {
	readonly roster: () => Roster;
	/** Streams a member's file from `offset`. Undefined if the member lacks it. Rejects `stream-…`. */
	readonly pull: (peer: NodeId, name: string, offset: number, signal: AbortSignal) => Promise<PeerFile | undefined>;
}

export function paramsRoute(control: ControlServer, source: ParamsSource): void {
	control.setStatuses({ 'params-no-peer': 404, 'params-not-held': 404, 'params-busy': 503 });
	let transfers = 0;
	control.routes.get('/params/:peer/:name', async (context) => {
		// A HEAD request would open the remote file and never close it.
		if (context.req.method === 'HEAD') return context.body(null, 405, { allow: 'GET' });
		const { peer, name } = context.req.param();
		const offset = Number(/^bytes=(\d{1,15})-$/.exec(context.req.header('range') ?? '')?.[1] ?? 0);
		if (transfers >= PARAMS_TRANSFERS) throw busy(transfers);
		transfers++;
		let isOver = false;
		const endTransfer = (): void => {
			if (!isOver) transfers--;
			isOver = true;
		};
		try {
			const signal = AbortSignal.any([control.closing, context.req.raw.signal]);
			const { total, chunks } = await fileOf(source, peer, name, offset, signal);
			if (offset >= total) {
				endTransfer();
				return context.body(null, 416, { 'content-range': `bytes */${total}` });
			}
			const { outgoing } = context.env as Partial<HttpBindings>;
			const body = pulledStream(chunks, endTransfer, () => outgoing?.destroy());
			const headers = { 'content-type': 'application/octet-stream', 'content-length': String(total - offset) };
			if (offset === 0) return context.body(body, 200, headers);
			return context.body(body, 206, { ...headers, 'content-range': `bytes ${offset}-${total - 1}/${total}` });
		} catch (error) {
			endTransfer();
			throw error;
		}
	});
}

async function fileOf(
	source: ParamsSource,
	peer: string,
	name: string,
	offset: number,
	signal: AbortSignal,
): Promise<PeerFile> {
	const member = source.roster().peers.find(({ id }) => id === peer);
	if (member === undefined) {
		throw new PosterError('params-no-peer', 'no such member', { advice: 'GET /peers lists them.' });
	}
	const file = await source.pull(member.id, name, offset, signal);
	if (file !== undefined && file.total > 0) return file;
	throw new PosterError('params-not-held', `${member.name} does not hold ${name}`, { advice: 'Ask another member.' });
}

/**
 * Streams with backpressure. If the source fails, it destroys the connection so that the client sees a truncated body.
 */
function pulledStream(
	chunks: AsyncIterable<Uint8Array>,
	endTransfer: () => void,
	destroyConnection: () => void,
): ReadableStream<Uint8Array> {
	const iterator = chunks[Symbol.asyncIterator]();
	return new ReadableStream<Uint8Array>(
		{
			async pull(controller) {
				try {
					const { done, value } = await iterator.next();
					if (done !== true) {
						controller.enqueue(value);
						return;
					}
					endTransfer();
					controller.close();
				} catch (error) {
					endTransfer();
					if (!isPosterError(error)) throw error;
					destroyConnection();
					controller.close();
				}
			},
			async cancel() {
				endTransfer();
				await iterator.return?.();
			},
		},
		{ highWaterMark: 1 },
	);
}

function busy(transfers: number): PosterError {
	return new PosterError('params-busy', `this node is already proxying ${transfers} downloads`, {
		advice: 'Try again when one is done.',
		meta: { transfers },
	});
}
