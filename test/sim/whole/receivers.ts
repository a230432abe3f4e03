/** The operator's webhooks, which all live on one host outside the mesh. */
import type { Severity } from '../../../src/domain/monitoring/alarms.ts';
import { ProcessClock, type VirtualTime } from './fakes/time.ts';
import type { Web } from './fakes/web.ts';

export const RECEIVER_HOST = 'pager.invalid';

export const webhookOf = (receiver: string): string => `http://${RECEIVER_HOST}/${receiver}`;

/** An incident in a message. */
export interface Listed {
	readonly code: string;
	readonly miners?: readonly string[];
	readonly node?: string;
	readonly path?: string;
	readonly deadline?: number;
	readonly count?: number;
}

/** The body of a webhook request, with its receiver and the epoch of its arrival. */
export interface Notification extends Listed {
	readonly receiver: string;
	readonly epoch: number;
	readonly status: 'firing' | 'resolved';
	readonly id: string;
	readonly severity: Severity;
	readonly epochsLeft?: number;
	readonly consequences?: readonly Listed[];
	readonly verdicts?: readonly { readonly miner: string; readonly powerBytes: number | null }[];
	readonly fix: string;
	readonly text: string;
}

export class Receivers {
	readonly notifications: Notification[] = [];
	heartbeats = 0;
	/** Any other status refuses the notification. */
	status = 200;

	constructor(time: VirtualTime, web: Web, epoch: () => number) {
		web.bind({ host: RECEIVER_HOST, clock: new ProcessClock(time) }, '0.0.0.0:80', {
			answer: ({ url, body }) => {
				const { status } = this;
				if (body.length === 0) this.heartbeats++;
				if (status === 200 && body.length > 0)
					this.notifications.push({ ...JSON.parse(body.toString()), receiver: url.slice(1), epoch: epoch() });
				return { status, body: '{}' };
			},
		});
	}
}
