/** Lists the machines of a Curio cluster (`prometheusServiceDiscovery` in curio `cmd/curio/rpc/rpc.go`). */
import { z } from 'zod';
import { parseJson } from '../../../codec/json-read.ts';
import { expected } from '../../../domain/errors.ts';
import { postJson } from '../../../miner-protocols/rpc-client.ts';
import type { AskMachine } from '../common/probe-api.ts';

/** A machine always lists itself. An empty list means that it could not read its database. */
const Services = z.array(z.object({ targets: z.array(z.string()) })).min(1);

/**
 * Returns each machine's `host:port`, or undefined if the target does not tell. No RPC method lists them, but the route
 * for Prometheus does, and it needs no token. A dead machine stays listed for at least ten minutes.
 */
export const listMachines: AskMachine<string[] | undefined> = async (target, http, signal) => {
	const url = new URL('/debug/service-discovery', target.href).href;
	const answer = await postJson({ url, method: 'GET', headers: {} }, signal, http).catch(expected);
	const services = answer instanceof Error ? undefined : Services.safeParse(parseJson(answer.body.toString())).data;
	return services && [...new Set(services.flatMap(({ targets }) => targets))].sort();
};
