/**
 * Asks a Curio machine which stores it has attached. The other machines read the sectors in those stores through it
 * (lib/paths/remote_prove.go:108).
 *
 * Curio shows its index only to an admin token. But each machine reports the size of its own stores every 6 minutes
 * (`reportStorage` in lib/paths/local.go), and serves that metric without a token (cmd/curio/rpc/rpc.go:100).
 */
import { postJson } from '../../../miner-protocols/rpc-client.ts';
import type { AskMachine } from '../common/probe-api.ts';

const CAPACITY = /^curio_stor_capacity_bytes\{(.*)\}/gm;

export const readMetrics: AskMachine<string | null> = async (target, http, signal) => {
	const url = new URL('/debug/metrics', target.href).href;
	const { status, body } = await postJson({ url, method: 'GET', headers: {} }, signal, http);
	return status === 200 ? body.toString() : null;
};

export const readStores: AskMachine<string[] | null> = async (target, http, signal) => {
	const metrics = await readMetrics(target, http, signal);
	if (metrics === null) return null;
	return [...metrics.matchAll(CAPACITY)].flatMap(([, labels = '']) => {
		// A sector leaves such a store when it is finalized. A read-only store has neither flag.
		const isOnlyForSealing = labels.includes('can_seal="true"') && labels.includes('can_store="false"');
		const id = /\bid="([^"]*)"/.exec(labels)?.[1];
		return id === undefined || isOnlyForSealing ? [] : id;
	});
};
