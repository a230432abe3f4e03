/** A bad tunnel between two sites. Each case runs in virtual time, and with real processes in network namespaces. */
import assert from 'node:assert/strict';
import type { LinkFault } from '../../../../support/fakes/memory-mesh.ts';
import { breakTunnel } from '../../faults/network.ts';
import type { World } from '../../world.ts';
import type { Fault } from '../case.ts';
import { REMOTE_PROVER, REMOTE_STORAGE, TWO_SITES } from '../layouts.ts';

const MTU = /likely cause is a wrong MTU/;
const RESETS = /keeps resetting/;
/** The prover's own alarm may not pass the tunnel. */
const EITHER_END = { codes: ['storage-unreachable', 'member-unreachable'], names: ['prover-1', 'chain-1', MTU] };

/** What `doctor` on this node says about its links. */
async function doctorOn(world: World, node: string): Promise<string> {
	const { checks } = JSON.parse((await world.machine(node).cli('doctor', '--json')).stdout);
	return checks.flatMap(({ check, status, message }) => (check === 'peers' ? `${status} ${message}` : [])).join('\n');
}

const tunnel = (fault: LinkFault, cause: RegExp, advice: RegExp): Fault => ({
	layout: REMOTE_STORAGE,
	codes: ['storage-unreachable'],
	names: [/prover-\d/, /storage-\d/, cause],
	foreign: /disk|mount|127\.0\.0\.1/,
	async inject(world) {
		const repair = breakTunnel(world, fault);
		return (operator) => operator.told(advice, repair);
	},
});

/** The operator also runs `doctor`, and the printed `ping`. */
const real = (fault: LinkFault, cause: RegExp, advice: RegExp): Fault => ({
	...tunnel(fault, cause, advice),
	// With real timing, the tunnel's two links can fail too far apart for one message.
	furtherMessages: 1,
	// Real connections do not fail faster with a shorter epoch. A stall takes about 30 s to confirm, and a reset shows only
	// at the next packet, up to 40 s later. With 4 s epochs, these waits would use up to half of the allowed epochs.
	layout: { ...REMOTE_STORAGE, epochMs: 10_000 },
	prepare: async (world) => assert.match(await doctorOn(world, 'prover-1'), /^ok .* exchanges data/m),
	async inject(world) {
		const repair = world.breakTunnel(fault);
		return async (operator) => {
			for (const found of await Promise.all(['chain-1', 'prover-1'].map((node) => doctorOn(world, node))))
				assert.match(found, cause);
			const ping = (isAnswered: boolean) =>
				operator.told(/`ping ([^`]+)`/, async ([, words]) => assert.equal(await world.ping(words), isAnswered, words));
			await ping(cause !== MTU);
			await operator.told(advice, repair);
			await ping(true);
		};
	},
});

/** They run in a `RealWorld`. */
export const REAL_LINK_FAULTS: Record<string, Fault> = {
	mtu: real('mtu', MTU, /lower the MTU/),
	'mtu-one-way': real('mtu-one-way', MTU, /lower the MTU/),
	resets: real('resets', RESETS, /firewall or NAT/),
};

export const LINK_FAULTS: Record<string, Fault> = {
	mtu: tunnel('mtu', MTU, /lower the MTU/),
	'mtu-one-way': tunnel('mtu-one-way', MTU, /lower the MTU/),
	resets: tunnel('resets', RESETS, /firewall or NAT/),
	// These tunnels carry several links, which can each be notified.
	'prover-mtu': { ...tunnel('mtu', MTU, /lower the MTU/), ...EITHER_END, layout: REMOTE_PROVER, furtherMessages: 1 },
	'sites-mtu': { ...tunnel('mtu', MTU, /between the sites/), layout: TWO_SITES, furtherMessages: 3 },
	'sites-resets': { ...tunnel('resets', RESETS, /between the sites/), layout: TWO_SITES, furtherMessages: 1 },
};
