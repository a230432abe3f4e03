/** How one machine of Curio e0294b0f gets its WindowPoSt proofs. It has no fallback to a prover of its own. */

import { callProve, proveRequest } from '../../../support/programs/curio/cuzk-client.ts';
import { CurioWindowPost } from '../../../support/programs/curio/window-post.ts';
import { type Caller, DEADLINE, DutySite } from './caller.ts';
import { quietPort } from './quiet-port.ts';

export function curioCaller({ shared }): Caller {
	const addresses: string[] = [];
	return {
		// The default `ProveTimeout` in deps/config/types.go is just as long.
		epochs: DEADLINE.close - DEADLINE.open,
		async config() {
			addresses.push(`127.0.0.1:${await quietPort()}`);
			return { curio: { listen: addresses.at(-1) } };
		},
		prove(duty) {
			// lib/cuzk/client.go resolves one name and keeps gRPC's defaults. A call goes to the first address that connects,
			// fails at once if none does, and has no keepalive.
			const ask = async (wanted) => {
				const request = proveRequest(wanted, await shared.vanilla(wanted));
				return { proof: await callProve(`ipv4:${addresses.join(',')}`, request, duty.signal), skipped: [] };
			};
			const site = new DutySite(duty, { startHeight: DEADLINE.open, ask });
			return site.run(new CurioWindowPost(site, [{ isUp: true, ended: duty.signal, proves: () => true }]));
		},
	};
}
