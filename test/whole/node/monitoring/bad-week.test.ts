/**
 * Three faults from their start to their end, without the idle hours. The nodes have 30 s epochs and default settings.
 *
 * A server dies on day 1 and returns on day 3. A disk is lost for good on day 2, and another fails for an hour on day
 * 5. New sectors arrive late. The operator types only the `alerts ack` commands that pages print.
 *
 * Each fault must page within ten minutes, and at most twice in the week. A page must tell of each lost sector, as in
 * the rule `unannouncedLoss`. Only the broken disks' sectors may be faulty, and the miners must be safe each evening
 * from day 4. Idle time passes only on the chain and on the wall clocks, so the nodes' timers do not see it.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nothingToMiss } from '../../../../src/devnet/actor/partition.ts';
import { allOf, type Repair, set } from '../../../sim/whole/faults/fault.ts';
import { type Layout, type Mode, range } from '../../../sim/whole/layout.ts';
import { lossText, recordLosses, unannounced } from '../../../sim/whole/lost-power.ts';
import { VERDICT_EPOCHS } from '../../../sim/whole/plan.ts';
import type { Notification } from '../../../sim/whole/receivers.ts';
import { commit, declareReadable, store } from '../../../sim/whole/sectors.ts';
import { diskOf, fired, pages, START } from '../../../sim/whole/steps/old-trouble.ts';
import { World } from '../../../sim/whole/world.ts';
import { LONG } from '../../../support/sweep.ts';

const PAGES_PER_FAULT = 2;
const HOUR = 120;
const DAY = 2880;
const MINERS = range(3, 1000);
/** They open at 06:00 and 06:30. Sector n lies on /mnt/d(n % 4), so the server has all of the second one. */
const DEADLINES = { 12: [0, 1, 2, 3], 13: [6, 7] };
const DUE = Object.keys(DEADLINES).map(Number);
/** After a skip or a deadline, a message has this long to arrive. */
const AWAKE_EPOCHS = 5;
const PROVING_EPOCHS = 9;

const at = (day: number, hour: number): number => START + (day - 1) * DAY + hour * HOUR;
const timeOf = (epoch: number): string =>
	`day ${1 + Math.floor((epoch - START) / DAY)} ${new Date((epoch - START) * 30_000).toISOString().slice(11, 16)}`;
const sectorsOn = (...disks: number[]): number[] =>
	Object.values(DEADLINES).flatMap((all) => all.filter((sector) => disks.includes(sector % 4)));

interface Fault {
	readonly place: string;
	readonly from: number;
	readonly to?: number;
	inject(world: World): Repair;
}

function killServer(world: World): Repair {
	const server = world.machine('storage-1');
	server.kill();
	return allOf([...server.disks.map((disk) => set(disk, 'outage', 'stale')), () => server.start()]);
}

/** The last one strikes sectors whose first loss the operator has acknowledged. */
const FAULTS: readonly Fault[] = [
	{ place: 'storage-1', from: at(1, 1), to: at(3, 2), inject: killServer },
	{ place: '/mnt/d1', from: at(2, 1), inject: (world) => set(diskOf(world, 1), 'outage', 'unmounted') },
	{ place: '/mnt/d3', from: at(5, 1), to: at(5, 2), inject: (world) => set(diskOf(world, 3), 'outage', 'stale') },
];
/** The disks whose sectors are faulty at the end of each day. */
const LOST_DISKS = [[2, 3], [1, 2, 3], [1], [1], [1], [1], [1]];

/** Each further machine would cost as much CPU time as these. */
function layoutOf(mode: Mode): Layout {
	const disks = (...all: number[]) =>
		Object.fromEntries(all.map((n) => [`/mnt/d${n}`, Object.fromEntries(MINERS.map((id) => [id, sectorsOn(n)]))]));
	const hasAdapter = mode === 'watch';
	const roles = ['chain', 'storage', 'prover', ...(hasAdapter ? [] : ['submitter'])];
	return {
		machines: [
			{ name: 'main-1', roles, disks: disks(0, 1), receivers: ['ops'], hasAdapter },
			{ name: 'storage-1', roles: ['storage'], disks: disks(2, 3) },
		],
		miners: MINERS.map((id) => ({ id, mode, deadlines: DEADLINES })),
		caller: hasAdapter ? 'lotus' : undefined,
		startEpoch: START,
	};
}

type Step = readonly [epoch: number, play: () => Promise<unknown>];

class Week {
	/** What the chain and the verdicts show to be wrong. */
	readonly problems: string[] = [];
	readonly story: string[] = [];
	readonly #world: World;
	#read = 0;

	constructor(world: World) {
		this.#world = world;
	}

	async play(): Promise<void> {
		const steps: Step[] = [
			...[2, 4, 6].map((day): Step => [at(day, 4), () => this.#seal(day)]),
			[at(3, 5), () => this.#recover()],
			...FAULTS.flatMap((fault) => this.#life(fault)),
			...range(7, 1).flatMap((day) => this.#day(day)),
		];
		for (const [epoch, play] of steps.sort(([a], [b]) => a - b)) {
			await this.#world.warpTo(epoch - 1);
			await play();
		}
	}

	#life(fault: Fault): Step[] {
		let repair: Repair;
		const begin = async (): Promise<void> => {
			this.#say(`-- ${fault.place} fails`);
			repair = fault.inject(this.#world);
			await this.#pass(VERDICT_EPOCHS);
			await this.#expectVerdicts('at-risk');
		};
		const end = async (): Promise<void> => {
			this.#say(`-- ${fault.place} is repaired`);
			await repair();
			await this.#pass(VERDICT_EPOCHS);
		};
		return [[fault.from, begin], ...(fault.to === undefined ? [] : [[fault.to, end] as const])];
	}

	#day(day: number): Step[] {
		return [
			...DUE.map((index): Step => [at(day, index / 2) - 21, () => this.#prove(index)]),
			// These lie a little over four hours apart, so that each can bring a reminder.
			...[11.75, 16, 20.25].map((hour): Step => [at(day, hour), () => this.#pass(AWAKE_EPOCHS)]),
			[at(day, 20.25), () => this.#review(day)],
		];
	}

	/** The new sector is due in two hours, and its files are ten minutes late. */
	async #seal(day: number): Promise<void> {
		const world = this.#world;
		const miner = MINERS[day % MINERS.length];
		const sector = 100 + 4 * day;
		commit(world, miner, sector, DUE[0]);
		await this.#pass(20);
		store(world, miner, sector, diskOf(world, sector));
		await this.#pass(AWAKE_EPOCHS);
	}

	/** lotus-miner declares recoveries two deadlines ahead (storage/wdpost/wdpost_run_faults.go:202). Here it does all at once. */
	async #recover(): Promise<void> {
		for (const { miners } of this.#world.callers)
			for (const index of DUE) declareReadable(this.#world, miners[0].id, index);
		await this.#pass(AWAKE_EPOCHS);
	}

	/** Runs until each miner's proof has landed, or the deadline has closed. */
	async #prove(index: number): Promise<void> {
		const { chain } = this.#world;
		const { open, close } = chain.deadline(MINERS[0], index);
		const isDue = ({ posted, partitions }): boolean => posted.size === 0 && !partitions.every(nothingToMiss);
		await this.#pass(PROVING_EPOCHS);
		await this.#world.warpTo(open - 1);
		while (chain.height < close && MINERS.some((id) => isDue(chain.miner(id).deadlines[index]))) await this.#pass(1);
		await this.#pass(AWAKE_EPOCHS);
	}

	async #review(day: number): Promise<void> {
		const lost = sectorsOn(...LOST_DISKS[day - 1]).join();
		for (const id of MINERS) {
			const faults = this.#world.chain.faults(id).join();
			if (faults !== lost) this.problems.push(`day ${day}: f0${id} has the faults ${faults} instead of ${lost}`);
		}
		if (day < 4) return;
		// A skip ages the results of the rehearsal, so the verdict is unknown until its next round.
		const isUnknown = async () => (await this.#world.verdicts()).some(({ state }) => state === 'unknown');
		for (let left = VERDICT_EPOCHS; left > 0 && (await isUnknown()); left--) await this.#pass(1);
		await this.#expectVerdicts('safe');
	}

	async #expectVerdicts(wanted: string): Promise<void> {
		const wrong = (await this.#world.verdicts()).find(({ state }) => state !== wanted);
		if (wrong)
			this.problems.push(`${timeOf(this.#world.chain.height)}: ${wrong.miner} is ${wrong.state}: ${wrong.reason}`);
	}

	/** The operator reads each message, and acknowledges a page if it prints the command. */
	async #pass(epochs: number): Promise<void> {
		const { notifications, machines } = this.#world;
		for (const _ of range(epochs)) {
			await this.#world.epochs(1);
			while (this.#read < notifications.length) {
				const { text, severity } = notifications[this.#read++];
				this.#say(text);
				const command = /`poster-node (alerts ack[^`]*)`/.exec(text)?.[1];
				if (command === undefined || severity !== 'critical') continue;
				const { code, stderr } = await machines[0].cli(...command.split(' '));
				this.#say(`$ poster-node ${command}`);
				if (code !== 0) this.problems.push(`${command} failed: ${stderr}`);
			}
		}
	}

	#say(text: string): void {
		this.story.push(`${timeOf(this.#world.chain.height)} ${text.replaceAll('\n', '\n\t')}`);
	}
}

/** A page belongs to the latest fault that it names, or else to the latest of all. */
function faultOf({ epoch, text }: Notification): Fault {
	const begun = FAULTS.filter(({ from }) => from <= epoch);
	return begun.findLast(({ place }) => text.includes(place)) ?? begun.at(-1) ?? FAULTS[0];
}

for (const mode of ['active', 'watch'] as const) {
	test(`in a bad week in ${mode} mode, each fault pages in time, and at most twice`, LONG, async (t) => {
		using world = await World.start(layoutOf(mode));
		await world.untilHealthy();
		const week = new Week(world);
		const losses = recordLosses(world);
		await week.play();
		const { problems, story } = week;
		for (const loss of unannounced(losses, world.notifications)) problems.push(`no page counted ${lossText(loss)}`);
		for (const { place, from } of FAULTS) {
			const own = pages(world).filter((page) => faultOf(page).place === place);
			if (own.length > PAGES_PER_FAULT) problems.push(`${place} paged ${own.length} times`);
			if (!own.some(({ epoch, text }) => epoch <= from + VERDICT_EPOCHS && text.includes(place)))
				problems.push(`no page named ${place} in time`);
		}
		t.diagnostic(`pages: ${pages(world).length}, warnings: ${fired(world).length - pages(world).length}`);
		assert.equal(problems.length, 0, [...story, ...problems].join('\n'));
	});
}
