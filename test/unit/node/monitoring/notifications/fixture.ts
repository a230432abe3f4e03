/**
 * The alarms and notifications of member `a`, on a manual clock. A test gives it alarms, and reads what its receiver
 * accepts.
 */
import assert from 'node:assert/strict';
import { setImmediate as settle } from 'node:timers/promises';
import { encodeCbor } from '../../../../../src/codec/cbor.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { NodeAlarms } from '../../../../../src/node/base/runtime/alarms.ts';
import { explain } from '../../../../../src/node/monitoring/alarms/causes.ts';
import { delaysFor } from '../../../../../src/node/monitoring/alarms/delays.ts';
import { incidentsOf } from '../../../../../src/node/monitoring/alarms/describe.ts';
import { MeshAlarms } from '../../../../../src/node/monitoring/alarms/mesh-alarms.ts';
import { Alerts } from '../../../../../src/node/monitoring/notifications/alerts.ts';
import type { Notification } from '../../../../../src/node/monitoring/notifications/notification.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { silentLog } from '../../../../support/silent-log.ts';

const ROLES = { a: ['chain', 'submitter'], b: ['chain', 'submitter'], c: ['prover'], disks: ['storage'] };
const PEERS = Object.entries(ROLES).map(([name, roles]) => ({ id: `id-${name}`, name, roles, miners: [] }));
/** The alarms that the real verdict would rate as stopping whole proofs. */
const STOPPING = ['params-unusable', 'infeasible', 'submission-stuck', 'nothing-left-to-prove'];
const nameOf = (id: string): string => id.replace(/^id-/, '');

export class AlertsFixture {
	readonly clock = new ManualClock();
	alerts: Alerts;
	/** The open alarms, by the name of the member that reports them. */
	alarms = {};
	/** The names of the members that show no sign of life. */
	down = new Set();
	epochMs = 30_000;
	/** What member `a` has published, by type and subject. */
	readonly statements = new Map();
	/** What the receiver accepted during the last `run`. */
	last: (Notification & { receiver: string })[] = [];
	/** Returns the failure of a request, or null. */
	answer = (_notifications, _receiver): string | null => null;
	/** `verdicts` and `rate` stand in for the verdict stage. */
	verdicts = [];
	rate = (incident) =>
		incident.component === 'deadline' || STOPPING.includes(incident.code)
			? { ...incident, stops: ['f01000'] }
			: incident;
	#pass: () => void;
	#reportedWallMs = new Map<string, number>();

	constructor(kind = 'webhook', minSeverity = 'warning') {
		this.kind = kind;
		this.config = { heartbeatMs: 60_000, memberDownMs: 45_000, minSeverity };
		this.restart();
	}

	/** A fixture with epochs of 1 s, which has run for long enough that it no longer counts as starting. */
	static async settled(kind = 'webhook') {
		const fixture = new AlertsFixture(kind);
		fixture.epochMs = 1000;
		await fixture.run(13);
		return fixture;
	}

	sharedIncidents() {
		return [...this.statements.values()].flatMap(({ value }) => value.incidents ?? []);
	}

	/** Restarts member `a`. Only what it has published survives. */
	restart() {
		const { clock, statements, config } = this;
		const self = 'id-a';
		const values = {
			publish(type, subject, original) {
				const encoded = type.schema.encode(original);
				assert.ok(encodeCbor(encoded).length <= limits.extensionBytes);
				statements.set(`${type.name}/${subject}`, { type, author: self, subject, value: type.schema.parse(encoded) });
			},
			publishPages: (type, subject, pages) => pages.map((page, i) => values.publish(type, subject + (i || ''), page)),
			retract: (type, subject) => statements.delete(`${type.name}/${subject}`),
			list: (wanted) => [...statements.values()].filter(({ type }) => type === wanted),
		};
		const alarms = new NodeAlarms({ alarm() {}, alarmCleared() {} });
		const observe = () => ({
			alarms: [...(this.alarms.a ?? []), ...alarms.list()],
			notifies: true,
			relayed: this.#reported(),
			peers: PEERS.map(({ id, name }) => ({ id, isUp: !this.down.has(name), silentMs: null })),
			roster: { miners: [{ miner: 1000 }], peers: PEERS },
			synced: true,
			delays: delaysFor(this.epochMs, config.memberDownMs),
		});
		const ports = { clock, values, log: silentLog, hub: { emit() {} }, metrics: { count() {} } };
		const receivers = [this.#receiver('r')];
		const meshAlarms = new MeshAlarms({ self, clock, values });
		let status = { incidents: [] };
		const parts = { latest: () => status, maySend: () => true };
		this.alerts = new Alerts({ ...ports, ...parts, alarms, self, config, receivers });
		this.#pass = () => {
			this.alerts.silences.sync();
			const mesh = meshAlarms.update(observe());
			const rated = this.alerts.silences.apply(mesh).map(this.rate);
			status = { ...mesh, verdicts: this.verdicts, stakesOf() {}, incidents: explain(rated, mesh.delays) };
		};
	}

	/** Replaces the receivers with those of these ids. They are all on one server. */
	reload(...ids) {
		this.alerts.configure(
			this.config,
			ids.map((id) => this.#receiver(id)),
		);
	}

	/** Runs one pass a second. Returns what the receiver has accepted meanwhile, such as "firing /mnt/1". */
	async run(seconds = 150) {
		this.last = [];
		for (let second = 0; second < seconds; second++) {
			this.clock.advance(1000);
			this.#pass();
			void this.alerts.notify();
			await settle();
		}
		return this.last.map(({ status, incident }) => `${status} ${incident.subject}`);
	}

	/** Like `run`, but returns severities and codes, such as "critical storage-unavailable". */
	async nextMessages(seconds = 45) {
		await this.run(seconds);
		return this.last.map(
			({ status, incident }) => `${status === 'firing' ? incident.severity : status} ${incident.code}`,
		);
	}

	/** Runs one pass without notifying, and returns the incidents that `alerts` would list. */
	shown() {
		this.#pass();
		return this.alerts.report().incidents;
	}

	/** The incidents of the other members. Each keeps the time at which it was first reported. */
	#reported() {
		const { a: _own, ...others } = this.alarms;
		const all = Object.entries(others)
			.flatMap(([name, alarms]) => incidentsOf(alarms, name, nameOf, this.clock.wallMs()))
			.map((one) => ({ ...one, sinceWallMs: this.#reportedWallMs.get(one.id) ?? one.sinceWallMs }));
		this.#reportedWallMs = new Map(all.map(({ id, sinceWallMs }) => [id, sinceWallMs]));
		return all;
	}

	#receiver(id) {
		const send = async (notifications) => {
			const failure = this.answer(notifications, id);
			if (failure === null) this.last.push(...notifications.map((one) => ({ ...one, receiver: id })));
			return failure;
		};
		return {
			kind: this.kind,
			id,
			server: 'receiver',
			label: 'receiver',
			isReady: () => true,
			answers: async () => true,
			send,
		};
	}
}

export const alarm = (code, subject, facts = {}) => ({ code, subject, facts });
export const lostDisk = (path = '/mnt/1') => alarm('storage-unavailable', path, { node: 'disks', path });
export const atRisk = (count, path = '/mnt/1') =>
	alarm('sectors-at-risk', `f01000 ${path}`, { miner: 'f01000', node: 'disks', path, count, deadline: 7 });
export const faulty = (count) =>
	alarm('sectors-faulty', 'f01000', { miner: 'f01000', node: 'disks', path: '/mnt/1', count });
export const ofDeadline = (code, deadline = 7) =>
	alarm(code, `work-${deadline}`, { miner: 'f01000', deadline, partition: 0 });
