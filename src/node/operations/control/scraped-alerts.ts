/**
 * Exports `poster_incident`, so that Prometheus pages exactly when a receiver in `[alerts]` would. To that end, the
 * node runs its usual notifier with a receiver that sends nothing, and only remembers what is firing.
 */
import type { NodeMetrics } from '../../../io/observe/metrics.ts';
import type { LabelsOf } from '../../../ports/metric-catalogue.ts';
import type { Needs } from '../../base/node-base.ts';
import { alikeIn } from '../../monitoring/alarms/group.ts';
import type { MeshStatus } from '../../monitoring/alarms/mesh-alarms.ts';
import type { Notification } from '../../monitoring/notifications/notification.ts';
import { Notifier } from '../../monitoring/notifications/notifier.ts';
import { Receipts } from '../../monitoring/notifications/receipts.ts';

/**
 * Members usually share receipts of what they have sent, so that only one of them notifies. But any node may be the
 * only one that is scraped, so these receipts are not shared.
 */
const NO_SHARED_VALUES = { publish: (): void => undefined, retract: (): void => undefined, list: (): never[] => [] };

export class ScrapedAlerts {
	readonly #notifier: Notifier;
	/** By the id of the notification. */
	readonly #firing = new Map<string, LabelsOf<'poster_incident'>>();
	#sendCount = 0;
	#hasMeshStatus = false;

	constructor({ core: { self }, clock, log }: Needs<'core' | 'clock' | 'log'>) {
		const send = async (notifications: readonly Notification[]): Promise<null> => {
			this.#sendCount++;
			for (const notification of notifications) this.#receive(notification);
			return null;
		};
		const receipts = new Receipts(NO_SHARED_VALUES, self, 'prometheus', log);
		const receiver = { kind: 'alertmanager', isReady: () => true, send } as const;
		this.#notifier = new Notifier(receiver, receipts, self, clock, () => 'warning');
	}

	/** `mesh` is undefined while this node must not notify. */
	async update(mesh: MeshStatus | undefined): Promise<void> {
		this.#hasMeshStatus = mesh !== undefined;
		if (mesh === undefined) return;
		// A tick sends at most one notification, so tick until one sends nothing.
		for (let before = -1; before !== this.#sendCount;) {
			before = this.#sendCount;
			await this.#notifier.tick(mesh);
		}
	}

	export(metrics: NodeMetrics): void {
		metrics.gauge('poster_incidents_known', Number(this.#hasMeshStatus));
		metrics.clear('poster_incident');
		if (this.#hasMeshStatus) for (const labels of this.#firing.values()) metrics.gauge('poster_incident', 1, labels);
	}

	#receive({ status, incident, consequences = [], updates }: Notification): void {
		if (status === 'resolved') this.#firing.delete(incident.id);
		if (status === 'resolved' || this.#firing.has(incident.id)) return;
		// One notification can stand for several incidents, as when a rack goes down. Nodes see those in different
		// orders, and must still export equal labels. So the labels come from the incident with the lowest id.
		const alike = alikeIn({ cause: incident, consequences });
		const { id, code, node = '', summary } = alike.reduce((a, b) => (a.id < b.id ? a : b));
		const { severity } = incident;
		this.#firing.set(incident.id, { id, code, severity, node, summary, update: String(updates ?? '') });
	}
}
