/** Limits for mesh-wide alarms, notifications and the dashboard. */
export const monitoringLimits = {
	/** Interval at which a node shares its alarms and looks for notifications to send. */
	alertTickMs: 1_000,
	/** Incidents that a node shows and notifies. Critical ones come first. */
	incidents: 512,
	/** Length of each text in an incident. */
	incidentTextChars: 400,
	/** Minimum interval between two statements that differ only in an alarm's figures. */
	incidentUpdateMs: 30_000,
	/** Lifetime of shared alarms and delivery receipts: 30 days, so that they outlast the repair of their author. */
	incidentEpochs: 86_400,
	/** A proof that is not on chain this close to the close raises `deadline-at-risk`: 10 minutes on mainnet. */
	atRiskEpochs: 20,
	/** Store writes must fail for this long to raise `store-stalled`. */
	storeAlarmMs: 30_000,
	/** An incident must last this long to be notified, so that a brief alarm pages nobody. */
	alertFireMs: 10_000,
	/** An incident must be gone for this long before it is resolved, which damps flapping. */
	alertResolveMs: 10_000,
	/** The longest time for which a restarted node's incidents stay open while its checks run again. */
	alertStartMs: 45_000,
	/** Timeout of one request to a receiver. */
	alertRequestMs: 8_000,
	/** Nodes that try to reach one receiver. The others stand by until one of these is down. */
	alertSenders: 3,
	/** The delay between the turns of successive senders. It exceeds the request timeout. */
	alertTurnMs: 12_000,
	/** Delays of the first sender's first retries. Afterwards each sender retries in its turn. */
	alertRetryMs: [1_000, 2_000, 4_000],
	/** Consecutive failed requests that raise `alert-delivery`. */
	alertFailures: 3,
	/** Interval at which firing alerts are sent again to Alertmanager, which forgets them when it restarts. */
	alertRefreshMs: 60_000,
	/** Alertmanager resolves an alert that is not sent again for this long. */
	alertValidMs: 3_600_000,
	/** Alertmanager resolves the alert of `alerts test` after this time. */
	alertTestMs: 120_000,
	/** The receipt of a resolved incident is kept at least this long, so that every sender sees it. */
	alertReceiptMs: 600_000,
	/** Interval at which the metrics listener and the dashboard try again to bind their addresses. */
	listenRetryMs: 5_000,
	/** Open dashboards share a snapshot for at least this long. */
	dashboardSnapshotMs: 900,
	/** A large response is reused for longer, by this much per partition or history row. That bounds the CPU share. */
	dashboardMsPerPartition: 6,
	dashboardMsPerRow: 0.5,
	/** The dashboard does not call power safe if a miner's state is older than this. */
	dashboardStaleEpochs: 20,
	/** How long the dashboard reuses a plan of the coming deadlines. */
	dashboardPlanMs: 10_000,
	/** Points per series in a dashboard plot. */
	dashboardPoints: 400,
} as const;
