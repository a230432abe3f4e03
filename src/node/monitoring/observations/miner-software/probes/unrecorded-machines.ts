/**
 * A machine that joins a Curio cluster is missing from [[miner_software]] until the operator adds it, and it may make
 * WindowPoSt. So before a take-over counts as finished, we ask the cluster for its machines, and each new one for its
 * tasks. They get no token, because the operator has not named them.
 *
 * Example: the record names post-1, which has its WindowPoSt off. It also lists seal-1 and post-2. The result has only
 * post-2, which still runs that task.
 */
import { setBounded } from '../../../../../domain/collections/bounded-map.ts';
import { expected } from '../../../../../domain/errors.ts';
import { limits } from '../../../../../domain/limits.ts';
import { parseApiInfo } from '../../../../../io/chain/rpc/endpoint-url.ts';
import type { RpcTarget } from '../../../../../miner-protocols/rpc-client.ts';
import type { Http } from '../../../../../ports/http.ts';
import { mapAtOnce } from '../../../../../ports/semaphore.ts';
import type { KnownProgram } from '../../../../programs/common/program.ts';
import type { SharedMachine } from './machines.ts';
import type { Server } from './probe.ts';

/** One is enough to keep the take-over unfinished. The others show once these are dealt with. */
const MAX_PUBLISHED = 20;
/** The probes of the recorded machines wait for these, so a firewall that drops packets must not hold them up long. */
const PROBE_MS = 3_000;
/** Each probe holds a socket. A site of 200 machines still needs only one round. */
const PROBES_AT_ONCE = 256;

export class UnrecordedMachines {
	readonly #http: Pick<Http, 'post'>;
	/** By the host in a record: the address under which its cluster lists it. */
	readonly #listedAs = new Map<string, string>();
	/** By listed address: the machine's last answer, which holds while it is down. */
	readonly #isOff = new Map<string, boolean | undefined>();

	constructor(http: Pick<Http, 'post'>) {
		this.#http = http;
	}

	/** `servers` are the answers of the record's machines, and `target` is one of them. Undefined if it does not tell. */
	async find(
		program: KnownProgram,
		servers: readonly Server[],
		target: RpcTarget,
		signal: AbortSignal,
	): Promise<SharedMachine['unrecorded']> {
		for (const { host, listedAs } of servers) if (listedAs !== undefined) this.#listedAs.set(host, listedAs);
		const recorded = new Set(servers.map(({ host }) => this.#listedAs.get(host) ?? host));
		const listed = await program.listMachines?.(target, this.#http, signal);
		if (listed === undefined) return undefined;
		const http: Pick<Http, 'post'> = {
			post: (post, abort) => this.#http.post({ ...post, timeoutMs: PROBE_MS }, abort),
		};
		const probe = async (address: string) =>
			program.probe({ ...parseApiInfo(address, 'v0'), token: undefined }, http, signal);
		const describe = async (address: string) => {
			const answer = await probe(address).catch(expected);
			if (!(answer instanceof Error) && answer.problem === undefined)
				setBounded(this.#isOff, address, answer.isOff, limits.queryItems);
			const isOff = this.#isOff.get(address);
			return isOff ? [] : { address, ...(isOff !== undefined && { isOff }) };
		};
		const unrecorded = listed.filter((address) => !recorded.has(address));
		const found = await mapAtOnce(unrecorded, PROBES_AT_ONCE, describe);
		return found.flat().slice(0, MAX_PUBLISHED);
	}
}
