/** The product's alerting and verdicts in a mesh whose faults are scripted, on a manual clock with 30 s epochs. */
import { limits } from '../../../src/domain/limits.ts';
import { NodeAlarms } from '../../../src/node/base/runtime/alarms.ts';
import { Alerts } from '../../../src/node/monitoring/alerts/alerts.ts';
import { delaysFor } from '../../../src/node/monitoring/alerts/delays.ts';
import type { Notification } from '../../../src/node/monitoring/alerts/notification.ts';
import { FullNodeWatch } from '../../../src/node/monitoring/health/full-node-watch.ts';
import type { Verdict } from '../../../src/node/monitoring/verdict/api.ts';
import { Judge } from '../../../src/node/monitoring/verdict/judge.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { member, prover } from '../../support/operations.ts';
import { silentLog } from '../../support/silent-log.ts';
import { checksOf, EPOCH_MS, idOf } from './checks.ts';
import { Damage, type Fault, SLOT } from './faults.ts';
import { adaptersOf, type Mesh, MINERS, OBSERVER, senderOf } from './meshes.ts';
import { reportOf } from './reports.ts';

const TICK_MS = 10_000;
/** After a change the clock's steps double up to this, and so meet alerting's delays of 10, 20 and 40 s. */
const LONG_TICK_MS = 10 * EPOCH_MS;
/** What the runner gives a step at the default `interval_epochs`. */
const VALID_MS = 21 * EPOCH_MS;
const DELAYS = delaysFor(EPOCH_MS, limits.memberDownMs);

export class Monitor {
	readonly clock = new ManualClock();
	readonly sent: Notification[] = [];
	verdicts: readonly Verdict[] = [];
	damage: Damage;
	readonly #mesh: Mesh;
	readonly #checks;
	readonly #alerts = new Map<string, Alerts>();
	readonly #judge: Judge;
	readonly #own = new NodeAlarms({ alarm: () => this.#stir(), alarmCleared: () => this.#stir() });
	/** Alarms that the test raises, by node. */
	readonly #extra = new Map();
	/** The results of checks that are still to show. */
	#pending: { atMs: number; run: () => unknown }[] = [];
	#changedMs = 0;
	#members;
	/** By miner: the last report, and the part of its alarms that has lasted long enough. */
	readonly #reports = new Map();
	#missed: number | undefined;
	/** The faults of disks and storage nodes that a chain node has been able to see. */
	#seen: readonly Fault[] = [];
	/** By chain node: the epoch since which it has had no head. */
	readonly #heads = new Map<string, number>();
	readonly #fullNodes = new Map<string, FullNodeWatch>();

	/** A healthy mesh whose members have finished starting. */
	static async start(mesh: Mesh, receiver = 'webhook'): Promise<Monitor> {
		const monitor = new Monitor(mesh, receiver);
		await monitor.#readMiners();
		monitor.clock.advance(2 * EPOCH_MS);
		for (const alerts of monitor.#alerts.values()) alerts.report();
		await monitor.#tick();
		return monitor;
	}

	private constructor(mesh: Mesh, kind: string) {
		const { clock } = this;
		this.#mesh = mesh;
		this.damage = new Damage(mesh, []);
		this.#checks = checksOf(mesh).map((check) => ({ ...check, found: '[]', alarms: [], isOwed: true, sinceMs: null }));
		this.#members = this.#listMembers();
		const senders = mesh.submitters.length > 0;
		const miners = MINERS.map((miner) => ({ miner, sender: senders ? senderOf(miner) : '' }));
		const roster = { miners, peers: this.#members };
		const shared = new Map();
		const send = async (notifications) => {
			this.sent.push(...notifications);
			return null;
		};
		const ports = { clock, log: silentLog, hub: { emit() {} }, metrics: { count() {}, gauge() {} } };
		for (const { name, id: self } of this.#members) {
			const of = (type) => shared.get(type) ?? shared.set(type, new Map()).get(type);
			const values = {
				publish: (type, subject, value) => of(type).set(self + subject, { author: self, subject, value }),
				retract: (type, subject) => of(type).delete(self + subject),
				list: (type) => [...of(type).values()],
			};
			const observe = () => ({
				alarms: this.#alarmsOf(name),
				peers: this.#members
					.filter(({ id }) => id !== self)
					.map(({ id, state }) => ({ id, isUp: state === 'up', silentMs: 0 })),
				roster,
				synced: true,
				delays: DELAYS,
			});
			const receivers = name === OBSERVER ? [{ kind, id: 'r', server: 'r', label: 'r', send }] : [];
			const config = { heartbeatMs: 60_000, minSeverity: 'warning' };
			const inTurn = (_key, ids) => ids.toSorted();
			this.#alerts.set(name, new Alerts({ ...ports, self, values, config, receivers, observe, inTurn }));
		}
		for (const name of mesh.chains) {
			const head = () => (this.damage.has(name, 'outage') ? undefined : { height: this.#headOf(name) });
			const options = { name: () => name, head, meshEpoch: () => this.epoch, epochMs: () => EPOCH_MS, isPublic: false };
			this.#fullNodes.set(name, new FullNodeWatch(clock, options));
		}
		const observe = () => this.#situation();
		this.#judge = new Judge({ ...ports, alarms: this.#own, observe, startMs: () => DELAYS.startMs });
		this.#alerts.get(OBSERVER).follow(this.#judge);
	}

	get epoch(): number {
		return Math.floor(this.clock.now() / EPOCH_MS);
	}

	/** Replaces the present faults. */
	inflict(faults: readonly Fault[]): void {
		const damage = new Damage(this.#mesh, faults);
		this.damage = damage;
		for (const name of this.#mesh.chains) {
			if (damage.seesChain(name)) this.#heads.delete(name);
			else this.#heads.set(name, this.#headOf(name));
		}
		this.#after(TICK_MS, () => {
			this.#members = this.#listMembers();
		});
		for (const check of this.#checks) this.#recheck(check);
		const isSeen = (fault) => this.#seen.includes(fault) || !damage.hides(fault);
		this.#after(2 * TICK_MS, () => {
			this.#seen = faults.filter(isSeen);
			return this.#readMiners();
		});
		for (const node of this.#mesh.chains.filter((name) => damage.has(name, 'stall', 'token')))
			this.#after(limits.chainStallEpochs * EPOCH_MS, () => this.#share(node));
	}

	/** The core's alarms about partitions, on every chain node that sees the chain. */
	raise(alarms): void {
		for (const node of this.#mesh.chains.filter((name) => this.damage.seesChain(name))) {
			this.#extra.set(node, alarms);
			this.#share(node);
		}
		this.#stir();
	}

	/** The chain has made the miner's sectors faulty. */
	async miss(miner: number): Promise<void> {
		this.#missed = miner;
		await this.#readMiners();
	}

	/** `watch` runs after each decision. */
	async runTo(epoch: number, watch = () => {}): Promise<void> {
		const { clock } = this;
		for (const endMs = epoch * EPOCH_MS; clock.now() < endMs; watch()) {
			const stepMs = Math.min(Math.max(TICK_MS, clock.now() - this.#changedMs), LONG_TICK_MS);
			clock.advance(
				Math.min(stepMs, ...[endMs, ...this.#pending.map(({ atMs }) => atMs)].map((ms) => ms - clock.now())),
			);
			await this.#tick();
		}
	}

	async #tick(): Promise<void> {
		const due = this.#pending.filter(({ atMs }) => atMs <= this.clock.now());
		this.#pending = this.#pending.filter((one) => !due.includes(one));
		for (const { run } of due) await run();
		if (due.length > 0) this.#stir();
		this.verdicts = this.#judge.decide();
		// A real node decides and notifies several times within one tick, and sends one request each time.
		for (let before = -1; before < this.sent.length; ) {
			before = this.sent.length;
			await this.#alerts.get(OBSERVER).notify();
		}
	}

	#after(ms: number, run: () => unknown): void {
		this.#pending.push({ atMs: this.clock.now() + ms, run });
	}

	#stir(): void {
		this.#changedMs = this.clock.now();
	}

	/** A dead member's alarms and evidence stay as they were. */
	#recheck(check): void {
		const result = this.damage.has(check.node, 'member') ? 'later' : check.find(this.damage);
		const found = JSON.stringify(result);
		if (found === check.found) return;
		check.found = found;
		check.sinceMs = found === '[]' ? null : (check.sinceMs ?? this.clock.now());
		if (result === 'later') return;
		this.#after(result === 'dropped' || result.length === 0 ? TICK_MS : check.delayMs, () => {
			if (check.found !== found) return;
			Object.assign(check, { isOwed: result !== 'dropped', alarms: result === 'dropped' ? [] : result });
			this.#members = this.#listMembers();
			this.#share(check.node);
		});
	}

	#share(node: string): void {
		if (!this.damage.has(node, 'member')) this.#alerts.get(node).report();
	}

	#headOf(node: string): number {
		return this.#heads.get(node) ?? this.epoch;
	}

	/** A chain node compares the disks with its last state even without a full node. */
	async #readMiners(): Promise<void> {
		if (this.#mesh.chains.every((node) => this.damage.has(node, 'member'))) return;
		for (const miner of MINERS) {
			const report = await reportOf(new Damage(this.#mesh, this.#seen), miner, miner === this.#missed);
			const before = this.#reports.get(miner)?.raised ?? [];
			const isRaised = ({ isCertain, subject }) => isCertain || before.some((old) => old.subject === subject);
			const entry = { summary: report.summary, raised: report.alarms.filter(isRaised) };
			this.#reports.set(miner, entry);
			if (entry.raised.length === report.alarms.length) continue;
			this.#after(limits.riskDelayEpochs * EPOCH_MS, () => {
				entry.raised = report.alarms;
			});
		}
	}

	#summaries() {
		const epoch = Math.max(...this.#mesh.chains.map((node) => this.#headOf(node)));
		return [...this.#reports.values()].map(({ summary }) => ({ ...summary, epoch }));
	}

	#alarmsOf(node: string) {
		const stalled = (name) =>
			this.damage.has(name, 'stall', 'token') ? this.#fullNodes.get(name).alarms(this.#summaries()) : [];
		if (node === OBSERVER) {
			// It asks the best chain node, whose answer includes the alarms of its full node.
			const { chains } = this.#mesh;
			const asked = chains.some((name) => this.damage.seesChain(name)) ? [] : chains;
			const repeated = asked.filter((name) => !this.damage.has(name, 'member')).flatMap(stalled);
			return [...this.#own.list(), ...this.#reports.values().flatMap(({ raised }) => raised), ...repeated];
		}
		// Steps that name the same alarm share it, and it lists the miners of them all.
		const alarms = new Map();
		for (const { alarms: found, step } of this.#checks.filter((check) => check.node === node)) {
			const miner = step && { miner: step.miners.map((id) => `f0${id}`).join() };
			for (const one of found) alarms.set(one.code + one.subject, { ...one, facts: { ...one.facts, ...miner } });
		}
		return [...alarms.values(), ...stalled(node), ...(this.#extra.get(node) ?? [])];
	}

	#listMembers() {
		const mesh = this.#mesh;
		return mesh.members.map(({ name, roles }) => {
			const isOut = ({ node, alarms }) => node === name && alarms.some(({ code }) => code === 'slot-out-of-service');
			const hasSlot = roles.includes('prover') && !this.#checks.some(isOut);
			const base = roles.includes('prover') ? prover(name, 5) : member(name, roles);
			const offers = { caller: mesh.caller, window: true, winning: false, lastRequestWallMs: null };
			const profile = {
				roles,
				startedWallMs: 0,
				submits: mesh.submitters.includes(name) ? MINERS : [],
				slots: hasSlot ? [{ name: SLOT, device: 'gpu', miners: null, proofTypes: [13] }] : [],
				rehearsal: { enabled: true, proves: true },
				adapters: adaptersOf(mesh, name).map((adapter) => ({ ...adapter, ...offers })),
			};
			const record = base.record && { ...base.record, slots: Number(hasSlot) };
			const state = this.damage.has(name, 'member') ? 'down' : 'up';
			return { ...base, self: name === OBSERVER, state, profile, record };
		});
	}

	#situation() {
		const wallMs = this.clock.wallMs();
		const { mode, chains } = this.#mesh;
		const owed = this.#checks.filter(({ step, isOwed }) => step && isOwed);
		const outcomeOf = ({ step: { step, target }, alarms, sinceMs, found }) => {
			const isRepeated = sinceMs === null || (alarms.length > 0 && found !== '"later"');
			// A proof is rehearsed once in a proving period.
			const validMs = step === 'proof' ? 2880 * EPOCH_MS : VALID_MS;
			return { step, target, passed: alarms.length === 0, wallMs: isRepeated ? wallMs : sinceMs, validMs };
		};
		const byNode = Map.groupBy(owed, ({ node }) => idOf(node));
		const outcomes = new Map();
		for (const [id, checks] of byNode) {
			for (const miner of MINERS)
				outcomes.set(id + miner, checks.filter(({ step }) => step.miners.includes(miner)).map(outcomeOf));
		}
		return {
			epoch: chains.length === 0 ? -1 : this.epoch,
			epochMs: EPOCH_MS,
			wallMs,
			members: this.#members,
			incidents: this.#alerts.get(OBSERVER).report().incidents,
			miners: MINERS,
			modeOf: () => mode,
			summaries: this.#summaries(),
			gatherMs: 0,
			proofsMade: () => 0,
			outcomes: (id, miner) => outcomes.get(id + miner) ?? [],
			inRoster: true,
			synced: true,
		};
	}
}
