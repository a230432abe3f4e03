/** Limits for mesh-wide alarms, notifications and the dashboard. */
export const monitoringLimits = {
	/** How often a node with a receiver or an incident shares its alarms and looks for notifications to send. */
	alertTickMs: 1_000,
	/** Incidents that a node shows and notifies. Beyond this, the codes take turns, and the reports count the rest. */
	incidents: 512,
	/** Digits of an incident's id that commands print. */
	incidentIdChars: 8,
	/** Length of each text in an incident. */
	incidentTextChars: 600,
	/** Minimum interval between two statements that differ only in an alarm's figures. */
	incidentUpdateMs: 30_000,
	/** Lifetime of shared alarms and delivery receipts: 30 days, so that they outlast the repair of their author. */
	incidentEpochs: 86_400,
	/** A proof that is not on chain this close to the close raises `deadline-at-risk`: 10 minutes on mainnet. */
	atRiskEpochs: 20,
	/** A missed deadline or a double submission is an incident for this long after the close. `history` keeps it. */
	pastEventEpochs: 60,
	/** Store writes must fail for this long to raise `store-stalled`, or for `alertCauseEpochs` if that is less. */
	storeAlarmMs: 30_000,
	/** A node that cannot write its store tells the members at this interval. They forget it after three intervals. */
	storeRelayMs: 2_000,
	/** The default of `[alerts] member_down_ms`. Short epochs lower it to `memberDownEpochs`. */
	memberDownMs: 45_000,
	memberDownEpochs: 10,
	/** Epochs count as at least this long in the delays of alerts, because restarts and gossip do not get faster. */
	/** The time that a restart of the other system may take before it is notified. */
	restartEpochs: 10,
	alertEpochMinMs: 1_000,
	/** An incident must last this long to be notified, so that a brief alarm pages nobody. The shorter one applies. */
	alertFireMs: 10_000,
	alertFireEpochs: 2,
	/** A symptom waits this long for its cause to show, which covers a check of the API token. The shorter one applies. */
	alertCauseMs: 40_000,
	alertCauseEpochs: 4,
	/** A warning waits this long for a critical consequence, or for `alertCauseEpochs` if that is less. */
	alertWarningMs: 20_000,
	/** The time that the rehearsal may need to find a fault or its repair. Incidents this close may belong together. */
	alertTogetherEpochs: 15,
	/** Faulty sectors are notified if they outlast their cause by this much. A recovery takes up to one proving period. */
	alertRecoveryEpochs: 3_060,
	/** An incident is notified again when it affects this many times as many sectors, and at least this many more. */
	alertGrowthFactor: 2,
	alertGrowthSectors: 5,
	/** Consequences that an alarm lists one by one. More get one line for each code. */
	alertConsequences: 8,
	/** An incident must be gone for this long before it is resolved, which damps flapping. The shorter one applies. */
	alertResolveMs: 10_000,
	alertResolveEpochs: 3,
	/** The longest time for which a restarted node's incidents stay open while its checks run again. */
	alertStartMs: 45_000,
	/** Webhooks and Alertmanagers of one node. The config allows 8 of each. */
	alertReceivers: 16,
	/** Timeout of one request to a receiver. */
	alertRequestMs: 8_000,
	/** Nodes that try to reach one receiver. The others stand by until one of these is down. */
	alertSenders: 3,
	/** The delay between the turns of successive senders. It exceeds the request timeout. */
	alertTurnMs: 12_000,
	/** Delays of the first sender's first retries. Afterwards each sender retries in its turn. */
	alertRetryMs: [1_000, 2_000, 4_000],
	/** The longest `Retry-After` that is obeyed. */
	alertRetryAfterMs: 3_600_000,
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
	/** Acks and mutes that the mesh keeps, including ended ones until their expiry. They fit one statement. */
	silences: 100,
	/** The default and the longest duration of an ack or a mute. */
	ackMs: 86_400_000,
	muteMs: 3_600_000,
	silenceMaxMs: 30 * 86_400_000,
	silenceReasonChars: 100,
	/** Past incidents, recoveries and removals that the history keeps, and how many one request replicates. */
	historyEvents: 2_000,
	historyEventPage: 100,
	/** Interval at which the metrics listener and the dashboard try again to bind their addresses. */
	listenRetryMs: 5_000,
	/** Open dashboards share a snapshot for at least this long. */
	dashboardSnapshotMs: 900,
	/** A large response is reused for longer, by this much per partition or history row. That bounds the CPU share. */
	dashboardMsPerPartition: 6,
	dashboardMsPerRow: 0.5,
	/** Points per series in a dashboard plot. */
	dashboardPoints: 400,
	/** Storage paths in a snapshot. The page loads the others when you ask for them. */
	dashboardPaths: 8,
} as const;
