/** One node of a cluster: its process, control API and event stream. */
import { PosterError } from '../../domain/errors.ts';
import type { Home } from '../../node/entry/home.ts';
import type { ClaimsReport, ControlEvent, StatusReport } from '../../node/entry/reports.ts';
import { type ControlClient, connectControl, type Gets } from '../client/control-client.ts';
import type { OwnedProcess } from './processes.ts';

export type EventListener = (event: ControlEvent, node: ClusterNode) => void;

export class ClusterNode {
	readonly name: string;
	readonly home: Home;
	/** Multiaddrs with peer id. */
	addresses: readonly string[] = [];
	/** Set when the node exited or its event stream failed unexpectedly. */
	died: string | undefined;
	#process: OwnedProcess | undefined;
	#control: ControlClient | undefined;
	readonly #listeners = new Set<EventListener>();
	#ending = new AbortController();

	constructor(name: string, home: Home) {
		this.name = name;
		this.home = home;
	}

	get process(): OwnedProcess {
		if (this.#process === undefined) throw new PosterError('demo-cluster', `${this.name} was not started`);
		return this.#process;
	}

	get running(): boolean {
		return this.#process?.running === true;
	}

	/** Attaches a process that was just started on this home. Resolves when its control API responds. */
	async runs(process: OwnedProcess): Promise<void> {
		this.#process = process;
		this.#ending = new AbortController();
		this.addresses = (await process.started<{ readonly addresses: readonly string[] }>()).addresses;
		this.#control = await connectControl(this.home.paths.root);
		const { signal } = this.#ending;
		void this.#deliver(await this.#control.events(signal), signal);
	}

	/** Subscribes to the node's events. Returns a function that unsubscribes. */
	onEvent(listener: EventListener): () => void {
		this.#listeners.add(listener);
		return () => this.#listeners.delete(listener);
	}

	get control(): ControlClient {
		if (this.#control === undefined) throw new PosterError('demo-cluster', `${this.name} was not started`);
		return this.#control;
	}

	get<Path extends keyof Gets>(path: Path): Promise<Gets[Path]['answer']> {
		return this.control.get(path);
	}

	claims(): Promise<ClaimsReport> {
		return this.get('/claims');
	}

	status(): Promise<StatusReport> {
		return this.get('/status');
	}

	/** Sends SIGKILL, so the node cannot release its leases. */
	async kill(): Promise<void> {
		this.closing();
		this.process.kill('SIGKILL');
		await this.process.exited;
	}

	async stop(): Promise<void> {
		this.closing();
		await this.process.stop();
	}

	/** Closes the event stream, so that the coming exit is not reported in `died`. */
	closing(): void {
		this.#ending.abort();
	}

	async #deliver(events: AsyncIterable<ControlEvent>, signal: AbortSignal): Promise<void> {
		try {
			for await (const event of events) for (const listener of this.#listeners) listener(event, this);
		} catch (error) {
			if (signal.aborted) return;
			// The stream fails before the exit is reported. Update the reason if an exit follows.
			this.died = `event stream failed: ${error instanceof Error ? error.message : String(error)}`;
			const { code, signal: by } = await this.process.exited;
			this.died = `exited (${by ?? `exit code ${code}`})`;
		}
	}
}
