/**
 * Probes a silent peer directly and through other members at once, so that one broken link is not mistaken for a failed
 * node (SWIM, Das et al. 2002).
 */
import { cborNodeId } from '../../../codec/mesh/wire.ts';
import type { EffectOf, Event } from '../../../core/api.ts';
import { isPosterError } from '../../../domain/errors.ts';
import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Needs } from '../node-base.ts';
import { asRequest } from '../runtime/as-request.ts';

/** How long the result of an indirect probe is cached. */
const PROBE_REUSE_MS = 500;
export const PROBE_PROTOCOL = '/poster/probe/1';
const ALIVE = Uint8Array.of(1);
const SILENT = Uint8Array.of(0);

type ProberPorts = Needs<'mesh' | 'streams' | 'clock'>;

export class Prober {
	readonly #ports: ProberPorts;
	readonly #enqueue: (event: Event) => void;
	/** Recent indirect probes by target. Bounded by the number of connected members. */
	readonly #recentProbes = new Map<NodeId, { readonly at: number; readonly alive: Promise<boolean> }>();

	constructor(ports: ProberPorts, enqueue: (event: Event) => void) {
		this.#ports = ports;
		this.#enqueue = enqueue;
	}

	/** Serves indirect probes. The request is the target's peer id as text. */
	serve(): void {
		this.#ports.streams.onCall(PROBE_PROTOCOL, limits.peerIdChars, async (_asking, request) => {
			const target = asRequest(() => cborNodeId(Buffer.from(request).toString('latin1'), 'peer'));
			const alive = this.#ports.mesh.peers().includes(target) && (await this.#probeForOthers(target));
			return alive ? ALIVE : SILENT;
		});
	}

	/** Requests that arrive close together share one ping, so a peer cannot make this node flood the target. */
	#probeForOthers(target: NodeId): Promise<boolean> {
		const now = this.#ports.clock.now();
		for (const [peer, { at }] of this.#recentProbes) if (now - at >= PROBE_REUSE_MS) this.#recentProbes.delete(peer);
		const probe = () => ({ at: now, alive: this.#ports.mesh.probe(target, limits.probeMs) });
		return this.#recentProbes.getOrInsertComputed(target, probe).alive;
	}

	/**
	 * Runs the core's effect `probe`. The peer is alive as soon as it answers this node or one of the members in `via`.
	 */
	async probe({ peer, via, timeoutMs }: EffectOf<'probe'>): Promise<void> {
		const answers = [
			this.#ports.mesh.probe(peer, timeoutMs),
			...via.map((helper) => this.#probeThrough(helper, peer, timeoutMs)),
		];
		const alive = await Promise.any(answers.map(rejectIfSilent)).catch(() => false);
		this.#enqueue({ type: 'probed', peer, alive });
	}

	async #probeThrough(helper: NodeId, peer: NodeId, timeoutMs: number): Promise<boolean> {
		try {
			const options = { timeoutMs, maxResponseBytes: 1 };
			const answer = await this.#ports.streams.call(helper, PROBE_PROTOCOL, Buffer.from(peer, 'latin1'), options);
			return answer[0] === 1;
		} catch (error) {
			if (isPosterError(error)) return false;
			throw error;
		}
	}
}

async function rejectIfSilent(answer: Promise<boolean>): Promise<true> {
	if (await answer) return true;
	throw new Error('silent');
}
