/** Limits for mesh-wide alarms, notifications and the dashboard. */
export const monitoringLimits = {
	/** How often a node with a receiver or an incident shares its alarms and looks for notifications to send. */
	alertTickMs: 1_000,
	/** Digits of an incident's id that commands print. */
	incidentIdChars: 8,
	/** Lifetime of shared alarms and delivery receipts: 30 days, so that they outlast the repair of their author. */
	incidentEpochs: 86_400,
	/** A missed deadline or a double submission is an incident for this long after the close. `history` keeps it. */
	pastEventEpochs: 60,
	/** A node that cannot write its store tells the members at this interval. They forget it after three intervals. */
	storeRelayMs: 2_000,
	/** An absent member is down after this time, unless `[alerts] member_down_ms` is set. At most `restartEpochs`. */
	memberDownMs: 45_000,
	/** The time that a restart of a member, a full node or the miner software may take before it is notified. */
	restartEpochs: 10,
	/** A notification may be delayed, as during a restart, only while the operator would still have this long to act. */
	actingEpochs: 40,
	/** Epochs count as at least this long in the delays of alerts, because restarts and gossip do not get faster. */
	alertEpochMinMs: 1_000,
	/** An incident must last this long to be notified, so that a brief alarm pages nobody. The shorter one applies. */
	alertSettleMs: 30_000,
	alertSettleEpochs: 3,
	/**
	 * An incident that grows slowly is notified again only after this long. One that keeps returning counts as over only
	 * after it has stayed away as long.
	 */
	alertCollectEpochs: 60,
	/** A critical incident that nobody has acknowledged is sent again after this time. */
	alertRepeatEpochs: 480,
	/** A fault or a crash that happens this often, each within `alertCollectEpochs` of the last, counts as lasting. */
	flappingTimes: 3,
	/** Past incidents, recoveries and removals that the history keeps, and how many one request replicates. */
	historyEvents: 2_000,
	historyEventPage: 100,
	/** Open dashboards share a snapshot for at least this long. */
	dashboardSnapshotMs: 900,
} as const;
