/** One run of a case: its world, what the operator can do there, and what the chain shows afterwards. */
import { inspect } from 'node:util';
import { sendsNothing } from '../../../../src/domain/modes/mode.ts';
import { START_WALL_MS } from '../fakes/time.ts';
import { Curio } from '../programs/curio.ts';
import { Damocles } from '../programs/damocles.ts';
import { LotusMiner } from '../programs/lotus.ts';
import type { Caller } from '../programs/program.ts';
import { run } from '../steps/operator-steps.ts';
import { World } from '../world.ts';
import { type Case, EPOCH_MS } from './draw.ts';
import { irregularTimes, rememberLandings, rememberProofs } from './proof-times.ts';

/** Work that an outage has delayed can still crowd out a deadline that is challenged this much later. */
const BACKLOG_EPOCHS = 20;

type Start = Pick<Case, 'seed' | 'layout' | 'setup' | 'begin' | 'hasLandings'> & Partial<Pick<Case, 'task'>>;

export class Provider implements Disposable {
	readonly world: World;
	/** The epoch in which each deadline's last proof landed, by its name. */
	readonly landings = new Map<string, number>();
	readonly #notes: { readonly epoch: number; readonly text: string }[] = [];

	private constructor(world: World) {
		this.world = world;
	}

	/** Resolves when the case's task begins. From the epoch `slowFrom` on, proofs take their slowest ordinary time. */
	static async start({ seed, layout, task, setup, begin, hasLandings }: Start, slowFrom = Infinity): Promise<Provider> {
		const provider = new Provider(await World.create(layout, seed));
		const { world } = provider;
		if (setup === 'active') for (const program of world.callers) setWindowPost(program, false);
		for (const { name, hardware } of world.machines)
			hardware.drawProofMs = irregularTimes(world, name, hardware.proveMs, slowFrom);
		// The load of `plan` may never have fitted.
		if (hasLandings || (setup === 'attached' && task !== 'plan')) await rememberLandings(world);
		if (hasLandings) {
			for (const program of world.callers)
				program.drawProofMs = irregularTimes(world, `f0${program.miners[0].id}`, layout.proveMs, slowFrom);
		}
		// The guides add the prover later.
		const machines = world.machines.filter(({ name }) => task !== 'guides' || name !== 'gpu');
		for (const machine of machines) {
			// The command line cannot reach a simulated full node, so it could not get this token for a rescue.
			if (sendsNothing(layout.miners[0].mode)) await machine.installToken('sign');
			if (machine.layout.roles.includes('prover')) await rememberProofs(world, machine);
			await machine.start();
		}
		if (task === 'guides') await provider.type('mode all shadow');
		await provider.runTo(begin);
		return provider;
	}

	[Symbol.dispose](): void {
		for (const process of [...this.world.machines, ...this.world.callers]) process.kill();
		this.world[Symbol.dispose]();
	}

	get epoch(): number {
		return this.world.chain.height;
	}

	get faultySectors(): number {
		const { layout, chain } = this.world;
		return layout.miners.reduce((sum, { id }) => sum + chain.faults(id).length, 0);
	}

	epochAt(wallMs: number): number {
		return this.world.layout.startEpoch + Math.floor((wallMs - START_WALL_MS) / EPOCH_MS);
	}

	/** Runs `poster-node` on a machine, and returns all that it prints. It must succeed. */
	async type(line: string, machine = 'main'): Promise<string> {
		const output = await run(this.world.machine(machine), line);
		this.note(`${machine}$ poster-node ${line}\n${output.trim()}`);
		return output;
	}

	/** Returns early once a sector is faulty, because that decides the run. */
	async runTo(epoch: number, isDone = (): boolean => false): Promise<void> {
		while (this.epoch < epoch && this.faultySectors === 0 && !isDone()) {
			await this.world.runTo(this.epoch + 1);
			for (const { name, miner, index, open } of this.#deadlinesUntil(this.epoch)) {
				if (this.epoch < open || this.landings.has(name) || !this.world.chain.hasLanded(miner, index)) continue;
				this.landings.set(name, this.epoch);
				this.note(`${name} has landed; it opened at ${open}`);
			}
		}
	}

	/** Runs until each deadline that is challenged within these epochs has landed or closed. */
	async settle(epochs = BACKLOG_EPOCHS): Promise<void> {
		// A deadline that has just closed shows its faults in the next epoch.
		await this.runTo(this.epoch + 1);
		const due = this.#deadlinesUntil(this.epoch + epochs);
		const lastClose = Math.max(...due.map(({ close }) => close));
		await this.runTo(lastClose + 1, () => due.every(({ name }) => this.landings.has(name)));
		this.note(`${this.faultySectors} sectors are faulty`);
	}

	note(text: string): void {
		this.#notes.push({ epoch: this.epoch, text });
	}

	/** What the operator did and saw, and what the nodes logged, in order. */
	story(): string[] {
		const logs = this.world.logs.map(({ epoch, source, message, facts }) => ({
			epoch,
			text: `${source}: ${message} ${inspect(facts, { breakLength: Infinity, compact: true })}`,
		}));
		return [...logs, ...this.world.notifications, ...this.#notes]
			.sort((a, b) => a.epoch - b.epoch)
			.map(({ epoch, text }) => `${epoch} ${text.replaceAll('\n', '\n     ')}`);
	}

	/** The deadlines that have not closed, and are challenged by this epoch. */
	#deadlinesUntil(epoch: number) {
		const { layout, chain } = this.world;
		return layout.miners.flatMap(({ id, deadlines }) =>
			Object.keys(deadlines)
				.map((index) => ({ ...chain.deadline(id, Number(index)), miner: id, name: `deadline ${index} of f0${id}` }))
				.filter(({ challenge }) => challenge <= epoch),
		);
	}
}

/** Changes the setting that the guide for a take-over names. */
export function setWindowPost(program: Caller, isOn: boolean): void {
	if (program instanceof LotusMiner) {
		program.disablesWindowPost = !isOn;
		program.writeRepo();
	} else if (program instanceof Curio) {
		for (const machine of program.machines) machine.enablesWindowPost = isOn;
	} else if (program instanceof Damocles) {
		program.disabled.clear();
		if (!isOn) for (const { id } of program.miners) program.disabled.add(id);
		program.writeConfig();
	}
}
