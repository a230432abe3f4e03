/** A fake node behind the real routes of the control API. It serves a fixed view and records requests. */

import { PosterError } from '../../../src/domain/errors.ts';
import { eventRoute } from '../../../src/node/base/control/events.ts';
import { serve } from '../../../src/node/base/control/routes.ts';
import { ControlServer } from '../../../src/node/base/control/server.ts';
import { supersedes, verifyRoster } from '../../../src/node/base/membership/roster-file.ts';
import { membershipRoutes } from '../../../src/node/base/membership/routes.ts';
import { computeRoutes } from '../../../src/node/operations/compute/start.ts';
import { startClaims } from '../../../src/node/operations/control/claims.ts';
import { startStatus } from '../../../src/node/operations/control/status.ts';
import { startStop } from '../../../src/node/operations/control/stop.ts';
import { paramsRoute } from '../../../src/node/proving/params/route.ts';
import { requestRoutes } from '../../../src/node/proving/requests/routes.ts';
import { ManualClock } from '../manual-clock.ts';
import { silentLog } from '../silent-log.ts';
import { host } from '../system-host.ts';
import { viewOf } from '../views.ts';

const CHUNK = 65_000;

const ignore = () => undefined;

export class FakeControlSource {
	readonly clock = new ManualClock();
	readonly asked = [];
	readonly cancelled: string[] = [];
	/** How many items each view had. */
	readonly shown: number[] = [];
	readonly runs = new Map();
	/** The WinningPoSt requests received. */
	readonly blocks = [];
	stops = 0;
	banned = [];
	/** The parameter files that every member serves, and the offset at which a transfer fails. */
	readonly files = new Map<string, Buffer>();
	breaksAt = Number.POSITIVE_INFINITY;
	readonly #listeners = new Set();
	readonly #operator;
	readonly #view;
	#roster;

	constructor(view, roster, operator) {
		this.#view = view;
		this.#roster = roster;
		this.#operator = operator;
	}

	get listeners(): number {
		return this.#listeners.size;
	}

	get current() {
		return this.#roster;
	}

	roster() {
		return this.#roster;
	}

	async accept(bytes: Uint8Array) {
		const next = verifyRoster(bytes, this.#operator.id, this.#operator, 'the body');
		if (supersedes(next, this.#roster)) this.#roster = next;
		return this.#roster;
	}

	emit(type: string, facts): void {
		for (const listener of this.#listeners) listener({ wallMs: 0, type, facts });
	}

	subscribe(listener): () => void {
		this.#listeners.add(listener);
		return () => this.#listeners.delete(listener);
	}

	view(shows) {
		const view = viewOf(this.#view)(shows);
		this.shown.push(view.items.length);
		return view;
	}

	addresses() {
		return ['/ip4/127.0.0.1/tcp/4101/p2p/12D3KooWBXvQwoQpTCQoSU6VVCpJBZjoxVqPmwwNMjFi2GuFNqn8'];
	}

	peers() {
		return [];
	}

	bans() {
		return this.banned;
	}

	pardon(peer): boolean {
		const before = this.banned.length;
		this.banned = this.banned.filter((ban) => ban.peer !== peer);
		return this.banned.length < before;
	}

	async params(_peer, name: string, offset: number) {
		const bytes = this.files.get(name);
		if (bytes === undefined) return undefined;
		const breaks = this.breaksAt;
		const chunks = async function* (): AsyncGenerator<Uint8Array> {
			for (let at = offset; at < bytes.length; at += CHUNK) {
				if (at >= breaks) throw new PosterError('stream-reset', 'the member is gone');
				yield bytes.subarray(at, at + CHUNK);
			}
		};
		return { total: bytes.length, chunks: chunks() };
	}

	async start(request): Promise<string> {
		if (request.deadline >= 48)
			throw new PosterError('compute-deadline', 'deadlines are 0 to 47', { advice: 'Take one.' });
		this.asked.push(request);
		return 'run-1';
	}

	state(id: string) {
		return this.runs.get(id);
	}

	cancel(id: string): boolean {
		this.cancelled.push(id);
		return this.runs.has(id);
	}

	async winningProof(request) {
		if (request.miner !== 1000) throw new PosterError('request-unknown-miner', 'unknown', { advice: 'Add it.' });
		this.blocks.push(request);
		return { proof: new Uint8Array(192).fill(7), prover: this.#view.self, ms: 5 };
	}
}

/** Serves the control API of the fake, and writes `file`. */
export async function serveFakeControl(
	source: FakeControlSource,
	file: string,
	{ address = '127.0.0.1:0', log = silentLog } = {},
) {
	const control = new ControlServer(log, host.http);
	const roster = () => source.current.roster;
	const stack = new AsyncDisposableStack();
	const core = {
		self: roster().peers[0]?.id,
		view: (shows) => source.view(shows),
		nameOf: () => 'prover-1',
		hasRole: () => true,
		members: () => [],
		ownSectorCount: () => null,
		watchedMiners: () => [],
	};
	const node = {
		...host,
		config: { prover: {}, metrics: {} },
		version: '0.0.0',
		clock: source.clock,
		log,
		metrics: { gauge: ignore, clear: ignore, text: async () => 'poster_x 1\n' },
		settings: { current: { prover: {} } },
		mesh: source,
		keeper: source,
		roster,
		core,
		hub: { subscribe: () => ignore },
		alarms: { list: () => [] },
		tasks: { every: ignore, onChange: ignore, guard: ignore },
		values: { list: () => [] },
		times: { all: () => ({}) },
		queries: { handle: ignore },
		operator: { handle: ignore, nextVersion: () => 1, submit: async () => ({ applied: [], unreached: [] }) },
		control,
		stack,
	};
	const monitors = {
		members: { list: () => [] },
		health: { summaries: () => [] },
		history: { get: ignore, byTime: () => [] },
		alerts: { report: () => ({ incidents: [], verdicts: [] }) },
		modes: { rows: () => [] },
	};
	await startStatus(node, { ...node, ...monitors, loop: { stalledMs: () => 0 }, proofTimes: { all: () => [] } });
	startClaims(node, monitors, {});
	startStop(node, { drain: ignore, openCalls: () => 0 }, () => source.stops++);
	membershipRoutes(node);
	serve(control, { 'GET /nodes': () => ({ nodes: [] }) });
	eventRoute(control, { hub: source, clock: source.clock });
	computeRoutes(control, source);
	requestRoutes(control, source, true);
	paramsRoute(control, { roster, pull: (...request) => source.params(...request) });
	const server = await control.listen(address, file);
	stack.defer(() => server.close());
	return { url: server.url, close: () => stack.disposeAsync() };
}
