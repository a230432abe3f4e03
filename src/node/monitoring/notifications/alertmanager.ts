/** Builds the alerts of Alertmanager's API (https://prometheus.io/docs/alerting/latest/alerts_api). */
import { headline } from '../alarms/incident.ts';
import { bodyLines, type Notification } from './notification.ts';
import { type FormatContext, timestamp } from './webhook-formats.ts';

/** Alertmanager resolves an alert that is not sent again for this long. */
const ALERT_VALID_MS = 3_600_000;
/** Alertmanager resolves the alert of `alerts test` after this time. */
const ALERT_TEST_MS = 120_000;

/** The operator may give the server's address with or without the path of its API. */
export function alertsPath(path: string): string {
	return path.replace(/(\/api\/v[12](\/alerts)?)?\/*$/, '/api/v2/alerts');
}

/** The labels identify the alert. None names the sending node, so that Alertmanager merges the alerts of all nodes. */
export function alertmanagerAlert(notification: Notification, { network, wallMs: now }: FormatContext): object {
	const { status, incident, grownTo, updates } = notification;
	const { id, code, subject, severity, scope, nodes, fix, sinceWallMs } = incident;
	return {
		labels: {
			alertname: code,
			// Alertmanager gives PagerDuty one incident for each group, and the documented route groups by this label.
			id: updates === undefined ? id : `${id}-${updates}`,
			job: 'poster-node',
			network,
			severity,
			subject,
			...(scope === 'node' && { instance: nodes[0] }),
			// Alertmanager notifies again only if a label changes.
			...(grownTo !== undefined && { sectors: String(grownTo) }),
			...(updates !== undefined && { update: String(updates) }),
		},
		annotations: { summary: headline(incident), description: bodyLines(notification).join('\n'), action: fix },
		// The reporter's clock may be ahead, and Alertmanager refuses an alert that ends before it starts.
		startsAt: timestamp(Math.min(sinceWallMs, now)),
		// Nothing resolves a test alert. It must outlive Alertmanager's `group_wait`, 30 s by default.
		endsAt: timestamp(status === 'resolved' ? now : now + (code === 'test' ? ALERT_TEST_MS : ALERT_VALID_MS)),
	};
}
