/** Plays one case on whole nodes with default settings, and reads its outcome from the chain. */
import { inspect } from 'node:util';
import { CHALLENGE, DUE } from '../plan.ts';
import { World } from '../world.ts';
import { type Case, CLOSE, EPOCH_MS, layoutOf, MINER, PROOF_EPOCHS, SHORT_FAULTS } from './cases.ts';

export interface Outcome {
	/** In epochs after the challenge. Null if a partition missed the deadline. */
	readonly landedAt: number | null;
	readonly faultySectors: number;
	readonly logs: readonly string[];
}

export async function play(one: Case): Promise<Outcome> {
	using world = await World.create(layoutOf(one));
	const { chain } = world;
	let landedAt: number | null = null;
	chain.parts.node.onHeads(() => {
		if (chain.height <= CHALLENGE + CLOSE && chain.hasLanded(MINER, DUE)) landedAt ??= chain.height - CHALLENGE;
	});
	for (const machine of world.machines) {
		machine.hardware.proveMs = PROOF_EPOCHS * EPOCH_MS;
		await machine.start();
	}

	await world.runTo(CHALLENGE + one.at);
	// The fault strikes after the nodes have acted on this head.
	await world.epochs(0.3);
	const repair = await SHORT_FAULTS[one.fault].inject(world);
	await world.time.run(one.seconds * 1000);
	await repair();
	await world.find(() => landedAt !== null, CHALLENGE + CLOSE + 1 - chain.height);

	for (const process of [...world.machines, ...world.callers]) process.kill();
	const logs = world.logs.map(
		({ epoch, source, message, facts }) =>
			`${epoch - CHALLENGE} ${source}: ${message} ${inspect(facts, { breakLength: Infinity, compact: true })}`,
	);
	return { landedAt, faultySectors: chain.faults(MINER).length, logs };
}

export function hasLost({ landedAt, faultySectors }: Outcome): boolean {
	return landedAt === null || faultySectors > 0;
}
