/**
 * `npm run bench -- machines [--machines N] [--miners N]`: whole nodes in virtual time, with 30 s epochs. It counts the
 * messages of an idle mesh, and compares them with those of 12 machines. The large mesh is counted again with a dead
 * server and faulty sectors. It then proves a block, loses its bootstrap node and a rack, and proves a deadline.
 *
 * A message is a statement that arrives for the first time, a request in either direction, or a new connection.
 * Gossipsub's duplicates and the pings are not simulated. `npm run rehearsal -- --machines 48` measures those.
 */
import { parseArgs } from 'node:util';
import {
	connectionsOf,
	countMessages,
	largeLayout,
	loseServer,
	proveBlock,
	proveDeadline,
	rackOf,
	withOldServer,
} from '../../sim/whole/large-mesh.ts';
import { World } from '../../sim/whole/world.ts';

const SMALL = 12;
/** The members' first heartbeats and reports are over by then. */
const SETTLE_EPOCHS = 6;
/** The longest interval of an idle mesh's gossip. */
const IDLE_EPOCHS = 30;

const { values } = parseArgs({
	options: { machines: { type: 'string', default: '200' }, miners: { type: 'string', default: '40' } },
});
const machines = Number(values.machines);
const miners = Number(values.miners);
const round = (value: number): number => Math.round(value * 10) / 10;
const note = (text: string): void => console.log(`${Math.round(process.cpuUsage().user / 1e6)} CPU s: ${text}`);

async function measureIdle(world: World) {
	note(`${world.machines.length} members have started.`);
	await world.epochs(SETTLE_EPOCHS);
	await world.untilHealthy(10);
	note(`${world.machines.length} members say "safe" in epoch ${world.chain.height}.`);
	return await countIdle(world);
}

/** The CPU time is the mean of all members. It leaves out libp2p, the store and the workers. */
async function countIdle(world: World) {
	const { fired } = world.time;
	const before = process.threadCpuUsage();
	const counts = await countMessages(world, IDLE_EPOCHS);
	for (const [role, kinds] of Object.entries(counts))
		note(
			`${role}, per epoch: ${Object.entries(kinds)
				.map(([kind, count]) => `${kind} ${round(count)}`)
				.join(', ')}`,
		);
	const timers = Math.round((world.time.fired - fired) / IDLE_EPOCHS / world.machines.length);
	return {
		storage: round(counts.storage.all),
		prover: round(counts.prover.all),
		chain: round(counts.chain.all),
		timers,
		cpuMs: round(process.threadCpuUsage(before).user / 1000 / IDLE_EPOCHS / world.running.length),
	};
}

async function measureSmall() {
	using world = await World.start(largeLayout(SMALL, miners));
	return await measureIdle(world);
}

async function runLarge() {
	using world = await World.start(withOldServer(largeLayout(machines, miners)));
	const large = await measureIdle(world);
	await loseServer(world);
	const troubled = await countIdle(world);
	const old = world.notifications.length;
	const maxConnections = Math.max(...world.running.map((machine) => connectionsOf(world, machine).size));
	const blockMs = await proveBlock(world);
	// A power cut closes no socket.
	for (const machine of [world.machines[0], ...rackOf(world)]) machine.freeze();
	const cutMs = world.time.now;
	await world.until('the lost rack is notified', () => world.notifications.length > old, 20);
	const notifiedSeconds = (world.time.now - cutMs) / 1000;
	const missed = (await proveDeadline(world)).length;
	for (const { text } of world.notifications) note(text);
	return {
		large,
		troubled,
		maxConnections,
		blockMs,
		notifiedSeconds,
		notifications: world.notifications.length - old,
		missed,
	};
}

const small = await measureSmall();
const result = await runLarge();
const ok = result.missed === 0 && result.notifications === 1;
const ratio = (part: number, whole: number): number => Number((part / whole).toFixed(2));
const ratios = {
	storageRatio: ratio(result.large.storage, small.storage),
	troubleRatio: ratio(result.troubled.storage, result.large.storage),
	troubleCpuRatio: ratio(result.troubled.cpuMs, result.large.cpuMs),
};
console.log(JSON.stringify({ ok, machines, miners, ...ratios, small, ...result }));
process.exit(ok ? 0 : 1);
