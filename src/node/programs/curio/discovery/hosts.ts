/** Lists the machines of a Curio cluster (`prometheusServiceDiscovery` in curio `cmd/curio/rpc/rpc.go`). */
import { z } from 'zod';
import { limits } from '../../../../domain/limits.ts';

const Services = z.array(z.object({ targets: z.array(z.string()) }));

/**
 * Returns each machine's `host:port`, or undefined if the machine at `href` does not tell. No RPC method lists them, but
 * the route for Prometheus does, and it needs no token.
 */
export async function listCurioHosts(href: string): Promise<string[] | undefined> {
	const url = new URL('/debug/service-discovery', href);
	const body: unknown = await fetch(url, { redirect: 'error', signal: AbortSignal.timeout(limits.discoveryMs) })
		.then((response) => response.json())
		.catch(() => undefined);
	const services = Services.safeParse(body).data;
	return services && [...new Set(services.flatMap(({ targets }) => targets))].sort();
}
