/** Operator commands, reports and the history. */
const DAY_MS = 86_400_000;

export const operationLimits = {
	/** Operator keys at one time. A signature is tried against each of them. */
	operatorKeys: 8,
	/** Key additions and removals in the life of a mesh. Every roster carries them all, at about 250 bytes each. */
	operatorKeyChanges: 256,
	/** Predecessors that a roster names. They show a node whether its own edit survived. */
	rosterAncestors: 64,
	/** Earlier mesh keys whose grace periods a roster can name. */
	rosterOlderMeshKeys: 8,
	/** How long an operator command waits for each member's confirmation. */
	operatorAnswerMs: 5_000,
	/** Miners on which `mode`, `recover` or `sectors give-up` works at once. */
	minersPerCommand: 16,
	/** How long a report waits for members before it answers from what this node knows. */
	reportAnswerMs: 2_000,
	/** The least time between two updates of a node's profile, its operator settings and its drain. */
	operationsPollMs: 1_000,
	/** A node whose state does not change still updates its alarms, its verdicts and its profile this often. */
	refreshMs: 10_000,
	/** A stopped member's last heartbeat can arrive this long after its connection ended. */
	lastHeartbeatMs: 2_000,
	/** Lifetime of a node's profile and of an operator setting's statement: 30 days. Both are renewed. */
	operationsEpochs: 86_400,
	/** Partitions in one `claims reset` or `claims remove`, which must fit in a query. */
	commandWorks: 128,
	/** Attempts that a prover remembers for `claims --detail`, and removed jobs that `claims` hides. */
	attemptsKept: 4096,
	/** Age and number of history rows, which are also held in memory. 90 days of 150 PiB take 190,000 rows. */
	historyMs: 90 * DAY_MS,
	historyRows: 200_000,
	/** Rows per replication request, write batch and response chunk. */
	historyPage: 1000,
	/** How often a node records new outcomes and fetches those of other members. */
	historyPollMs: 5_000,
	/** Members per miner from which a node fetches history. */
	historySources: 2,
	/** Rows in the table of `history`, unless `--limit` is given. */
	historyShown: 100,
	/** Epochs after which a block that is not on chain counts as lost. Curio waits as long. */
	blockConfirmEpochs: 5,
	/** A chain node checks the WinningPoSt requests up to this age, and at most `blockChecks` of them for each head. */
	blockCheckMs: DAY_MS,
	blockChecks: 64,
	/** A chain node reads each miner's power and eligibility this often, for at most `blockChanceMiners` per head. */
	blockChanceEpochs: 20,
	blockChanceMiners: 8,
	/** A verdict must be unknown for both of these to raise `verdict-unknown`: 20 minutes on mainnet. */
	unknownAlarmEpochs: 40,
	unknownAlarmMs: 120_000,
	/** The largest `plan --add`: 64 EiB. */
	planAddBytes: 2 ** 66,
} as const;
