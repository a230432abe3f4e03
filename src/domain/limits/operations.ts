/** Operator commands, reports and the history. */
import { DAY_MS } from './units.ts';

export const operationLimits = {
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
	/** Attempts that a prover remembers for `claims --detail`, and removed jobs that `claims` hides. */
	attemptsKept: 4096,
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
	/** The largest `plan --add`: 64 EiB. */
	planAddBytes: 2 ** 66,

	// Sector repair.
	/** Timeout for reading a `p_aux` or a part of a directory listing. */
	repairLookupMs: 30_000,
	/** Sectors per request for their commitments. One check request holds as many. */
	repairPlanSectors: 128,
	/** Storage paths that are read at once for `p_aux` files or replica names. Each has one read in flight. */
	repairPathsAtOnce: 8,

	// Fault recovery and funds.
	/** Failed sector copies that `recover` lists. */
	recoverProblems: 100,
	/**
	 * The gas limit and premium (attoFIL per gas) assumed for a proof without skips or recoveries, until the full node
	 * has estimated it. Scattered sector numbers cost more, which gas.ts adds.
	 */
	postGas: 26_000_000,
	postPremium: 100_000n,
	/**
	 * Prices can rise before a proof is sent. So the mesh declares a recovery, or holds a proof back, only while the fee
	 * limit and the balance would pay this many times the proof's present cost.
	 */
	feeRoom: 2n,
} as const;
