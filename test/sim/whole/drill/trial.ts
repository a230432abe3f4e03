/**
 * Runs one case on a healthy mesh, and judges what the operator was told.
 *
 * A fault usually comes alone, and long before a deadline. It passes if all of these hold:
 * - A notification reaches the webhook within 20 epochs. It has the code of the true cause, and names the node, path
 *   or address.
 * - No node calls the power safe while the fault threatens it.
 * - The printed fix has no placeholder and repairs the fault. It names no program or setting that the case's mesh
 *   lacks. The drill runs a `poster-node` command as printed, and takes any other step only if the fix names it.
 * - The alarm is resolved, and every node calls the power safe again.
 * - No other message is sent, unless the case allows it.
 *
 * A healthy proving period and a planned restart of each node must send nothing.
 *
 * The nodes use the default `[alerts]` and `[rehearsal]` settings. These parts differ from production:
 * - An epoch takes 4 s, so 20 epochs leave 80 s for the node's wall-clock delays, where mainnet leaves 10 minutes.
 *   Cases that wait for a timeout of over a minute, or for real connection resets, use 10 s epochs.
 * - `params fetch` and `sectors repair` need real files, so the drill parses them and restores the files itself. The
 *   embedded chain's methods stand in for the commands of full nodes and miners. Venus and Forest are the embedded
 *   chain with a few answers replaced.
 * - Disks and workers are fakes. `test/integration/machine-faults.test.ts` runs the node's checks against real full
 *   disks, file modes and memory limits.
 */
import assert from 'node:assert/strict';
import type { Notification } from '../receivers.ts';
import type { World } from '../world.ts';
import type { Case, Fault, Name, Naming } from './case.ts';
import { MINER } from './layouts.ts';
import { checkCommands, Operator } from './operator.ts';

/** A notification must name the cause this soon. The fault lasts as long, so that its consequences have time to be sent. */
export const NAMING_EPOCHS = 20;
/** Each wait gives up after this long. */
const WAIT_EPOCHS = 30;

export function namesCause(codes: readonly string[], names: readonly Name[], sent: Notification): boolean {
	const mentions = (name: Name) => (typeof name === 'string' ? sent.text.includes(name) : name.test(sent.text));
	return sent.status === 'firing' && codes.includes(sent.code) && names.every(mentions);
}

export class Trial {
	readonly #world: World;
	/** The notifications that the case calls for. */
	readonly #expected: Notification[] = [];

	constructor(world: World) {
		this.#world = world;
	}

	/** Judges every notification since the mesh started. */
	async run(each: Case): Promise<void> {
		const { furtherMessages = 0, loss } = each as Fault;
		try {
			await this.#untilHealthy('before the case');
			await ('inject' in each ? this.#breakAndRepair(each) : each.perform(this.#world));
			await (loss ? this.#awaitLoss(loss) : this.#untilHealthy('after the case'));
			const extra = this.#world.notifications.filter(
				(sent) => sent.status === 'firing' && !this.#expected.includes(sent),
			);
			assert.ok(extra.length <= furtherMessages, `further messages: ${extra.map(({ code }) => code).join(', ')}`);
		} catch (cause) {
			const messages = this.#world.notifications.map(({ text }) => text);
			throw new Error([cause.message, 'The operator got:', ...messages].join('\n\n'), { cause });
		}
	}

	async #breakAndRepair(fault: Fault): Promise<void> {
		const world = this.#world;
		await fault.prepare?.(world);
		const earlier = world.notifications.length;
		const repair = await fault.inject(world);
		const brokenMs = world.time.now;
		const cause = await this.#untilNamed(fault, earlier);
		const namedEpochs = this.#epochsSince(brokenMs);
		assert.ok(namedEpochs <= NAMING_EPOCHS, `the cause was named only after ${namedEpochs} epochs`);

		await this.#checkVerdicts(fault, 'at the notification');
		if (fault.meanwhile) await this.#breakAndRepair(fault.meanwhile);
		await world.epochs(Math.max(0, NAMING_EPOCHS - this.#epochsSince(brokenMs)));
		await this.#checkVerdicts(fault, 'before the repair');
		assert.ok(!this.#isResolved(cause), 'the alarm was resolved before the repair');
		if (fault.foreign) assert.doesNotMatch(cause.fix, fault.foreign);
		checkCommands(cause.fix);

		this.#expected.push(...this.#naming(fault, earlier).slice(1, fault.sides ?? 1));
		await repair(new Operator(world, cause.fix));
		await world.until('the alarm clears after the printed fix', () => this.#isResolved(cause), WAIT_EPOCHS);
	}

	/** It then waits, so that the consequences of the loss have time to be sent. */
	async #awaitLoss(loss: NonNullable<Fault['loss']>): Promise<void> {
		const sent = await this.#untilNamed(loss, 0);
		await this.#world.epochs(NAMING_EPOCHS / 2);
		assert.ok(!this.#isResolved(sent), 'the loss was reported as resolved');
		await loss.check(this.#world);
	}

	async #checkVerdicts({ isHarmless, miner = MINER }: Fault, when: string): Promise<void> {
		if (isHarmless) return;
		const safe = (await this.#world.verdicts()).filter((one) => one.miner === miner && one.state === 'safe');
		const members = safe.map(({ member }) => member).join(', ');
		assert.equal(safe.length, 0, `the verdict was safe ${when} on ${members}`);
	}

	/** `earlier` is the number of notifications to pass over. */
	async #untilNamed(naming: Naming, earlier: number): Promise<Notification> {
		const what = `${naming.codes.join(' or ')} names ${this.#namesOf(naming).join(' and ')}`;
		const sent = await this.#world.until(what, () => this.#naming(naming, earlier)[0], WAIT_EPOCHS);
		this.#expected.push(sent);
		return sent;
	}

	#naming(naming: Naming, earlier: number): Notification[] {
		return this.#world.notifications
			.slice(earlier)
			.filter((sent) => namesCause(naming.codes, this.#namesOf(naming), sent));
	}

	#namesOf({ names }: Naming): readonly Name[] {
		return typeof names === 'function' ? names(this.#world) : names;
	}

	#isResolved(sent: Notification): boolean {
		return this.#world.notifications.some(({ id, status }) => id === sent.id && status === 'resolved');
	}

	/** A member without any verdict is not healthy. */
	async #untilHealthy(when: string): Promise<void> {
		const world = this.#world;
		const isHealthy = async (): Promise<boolean> =>
			(await world.troubles()).length === 0 &&
			new Set((await world.verdicts()).map(({ member }) => member)).size === world.running.length;
		await world.until(`the mesh is healthy ${when}`, isHealthy, WAIT_EPOCHS);
	}

	#epochsSince(startMs: number): number {
		const { time, layout } = this.#world;
		return Math.ceil((10 * (time.now - startMs)) / layout.epochMs) / 10;
	}
}
