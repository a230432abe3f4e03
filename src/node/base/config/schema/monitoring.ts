/** The `[alerts]`, `[metrics]` and `[dashboard]` sections. */
import { z } from 'zod';
import { listenAddress } from './adapters.ts';
import { duration, optionDocs, sectionDocs } from './fields.ts';

const DAY_MS = 86_400_000;

const url = z
	.string()
	.trim()
	.refine(
		(text) => /^https?:\/\//i.test(text) && URL.canParse(text),
		'expected a URL that starts with http:// or https://',
	);

export const alerts = z
	.strictObject({
		webhook: z.array(url).max(8).default([]).register(optionDocs, {
			what: 'Webhooks that get a notification when a problem begins and when it ends. A URL of PagerDuty, Telegram, Slack, Discord, Feishu, DingTalk or WeCom gets the format of that service, and any other gets plain JSON.',
			unit: 'URLs',
			trade:
				'Set the same URL on two or more nodes, so that one can report the death of another. Only one of them sends.',
			example: '["https://hooks.example.net/poster"]',
		}),
		alertmanager: z.array(url).max(8).default([]).register(optionDocs, {
			what: 'Alertmanagers that get the notifications.',
			unit: 'URLs',
			trade: 'List every instance of a cluster. This needs no Prometheus.',
			example: '["http://192.0.2.9:9093"]',
		}),
		min_severity: z.enum(['warning', 'critical']).default('warning').register(optionDocs, {
			what: 'Lowest severity to send.',
			unit: 'warning or critical',
			trade: 'Status and the dashboard always show warnings.',
		}),
		heartbeat: url.optional().register(optionDocs, {
			what: "A dead man's switch that this node calls with GET while it runs.",
			unit: 'URL',
			trade: 'Only an outside service can tell you that the whole mesh or its uplink is down.',
			example: '"https://ping.example.net/poster"',
		}),
		heartbeat_ms: duration(1_000, DAY_MS).prefault('1m').register(optionDocs, {
			what: 'Interval between calls of the heartbeat URL.',
			unit: 'duration',
			trade: 'Let the service wait for several intervals before it alerts.',
		}),
		member_down_ms: duration(2_000, DAY_MS).optional().register(optionDocs, {
			what: 'How long a member may be silent before it counts as down and you are notified. By default, it counts as down after 45 s, and the notification waits up to 5 minutes in case it is only restarting.',
			unit: 'duration',
			trade:
				'Raise it if your machines take longer to reboot. Below 40 s, a healthy member without a direct connection can look down. This does not change how soon another prover takes over.',
			example: '"10m"',
		}),
	})
	.register(sectionDocs, { what: 'Notifications for the alarms of the whole mesh.' });

export const metrics = z
	.strictObject({
		address: listenAddress.optional().register(optionDocs, {
			what: 'An additional listen address that serves only /metrics and /healthz.',
			unit: 'host:port',
			trade: 'It has no authentication, so use a private network.',
			example: '"0.0.0.0:4151"',
		}),
	})
	.register(sectionDocs, { what: 'Prometheus metrics for a scraper on another machine.' });

export const dashboard = z
	.strictObject({
		address: listenAddress.optional().register(optionDocs, {
			what: 'Listen address of the dashboard.',
			unit: 'host:port (default: a loopback port that the node keeps across restarts)',
			trade: 'The page uses plain HTTP. Outside a private network, keep the default and use an SSH tunnel.',
			example: '"127.0.0.1:4152"',
		}),
	})
	.register(sectionDocs, { what: 'The read-only web page that `poster-node dashboard` points to.' });
