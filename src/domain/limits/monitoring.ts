/** Limits for mesh-wide alarms, notifications and the dashboard. */
export const monitoringLimits = {
	/** How often a node with a receiver or an incident shares its alarms and looks for notifications to send. */
	alertTickMs: 1_000,
	/** Incidents that a node shows and notifies. Beyond this, the codes take turns, and the reports count the rest. */
	incidents: 512,
	/** Digits of an incident's id that commands print. */
	incidentIdChars: 8,
	/** Lifetime of shared alarms and delivery receipts: 30 days, so that they outlast the repair of their author. */
	incidentEpochs: 86_400,
	/** A proof that is not on chain this close to the close raises `deadline-at-risk`: 10 minutes on mainnet. */
	atRiskEpochs: 20,
	/** A missed deadline or a double submission is an incident for this long after the close. `history` keeps it. */
	pastEventEpochs: 60,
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
	/** Timeout of one request to a receiver. */
	alertRequestMs: 8_000,
	/** Nodes that try to reach one receiver. The others stand by until one of these is down. */
	alertSenders: 3,
	/** Consecutive failed requests that raise `alert-delivery`. */
	alertFailures: 3,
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
	/** Open dashboards share a snapshot for at least this long. */
	dashboardSnapshotMs: 900,
} as const;
