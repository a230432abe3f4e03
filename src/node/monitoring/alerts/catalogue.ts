/** How each alarm is presented to the operator. docs/alarms.md has the long form. */
import type { AnyAlarm } from '../../base/runtime/alarms.ts';

/** Alarms derived from a node's status. They stay out of `poster_alarms`, because other metrics cover them. */
export type DerivedAlarmCode = 'alert-delivery' | 'chain-lost' | 'deadline-at-risk' | 'member-down' | 'store-stalled';

/** `critical`: power is lost, or will be unless the operator acts. */
export type Severity = 'critical' | 'warning';

/** Nodes that raise a `mesh` alarm for one subject report the same incident. A `node` alarm concerns only its node. */
export type Scope = 'node' | 'mesh';

/** An alarm's `advice` fact replaces the fix. */
type Entry = readonly [severity: Severity, scope: Scope, title: string, fix?: string];

// biome-ignore format: one row per alarm
export const ALARMS: Readonly<Record<AnyAlarm['code'] | DerivedAlarmCode, Entry>> = {
	'alert-delivery': ['warning', 'mesh', 'Notifications are not delivered', 'Repair the receiver or correct its URL, then run `poster-node alerts test`.'],
	'announcement-differs': ['warning', 'mesh', 'Chain nodes disagree about a deadline', 'Resync the full node that is behind or on a fork.'],
	'bad-result': ['warning', 'mesh', 'A member produced an invalid proof', 'Run `poster-node params verify` there, and test its memory and GPU.'],
	'bad-submission': ['warning', 'mesh', 'A member published an invalid message', 'Upgrade that member. Remove it if its key may be stolen.'],
	'chain-lost': ['warning', 'node', 'A full node is unreachable', 'Repair the full node, or add another to `[chain] fallback`.'],
	'chain-permission': ['critical', 'node', 'A full node rejects its API token'],
	'chain-stalled': ['critical', 'mesh', 'A full node has stalled'],
	'clock-skew': ['warning', 'mesh', "A member's clock is wrong"],
	'crashing-partition': ['warning', 'node', 'Workers crash on a partition', 'Look for out-of-memory kills in `dmesg`, and free memory.'],
	'deadline-at-risk': ['critical', 'mesh', 'A deadline closes soon without a proof on chain', 'Run `poster-node claims --detail` on a submitter to see what the partition waits for.'],
	'deadline-missed': ['critical', 'mesh', 'A deadline was missed', 'Fix the cause that the earlier alarms name. The sectors are faulty until they are recovered.'],
	'double-submission': ['warning', 'mesh', 'A partition was paid for twice', 'If this repeats, repair the network between the submitters.'],
	'entries-set-aside': ['warning', 'node', 'Store entries could not be loaded', 'Look for disk errors in `dmesg`, then restart the node.'],
	'fee-debt': ['critical', 'mesh', 'Fee debt blocks the recovery of sectors', 'Send funds to the miner.'],
	'foreign-message': ['warning', 'mesh', "Another program uses the mesh's sender", 'Give the mesh its own control address.'],
	'full-node-unusable': ['warning', 'node', 'A full node could not take over', 'Repair the full node, or remove it from `[chain]`.'],
	'full-nodes-disagree': ['warning', 'node', 'Full nodes follow different chains'],
	'holdings-too-large': ['warning', 'node', 'A sector list is too large to publish', 'Divide the storage paths among several nodes.'],
	infeasible: ['critical', 'mesh', 'The provers cannot finish before the close', 'Restore or add provers or slots.'],
	'key-cloned': ['critical', 'node', 'Two processes use one identity', 'Stop one process and restart the other.'],
	'keys-differ': ['warning', 'mesh', 'A member uses different verifying keys', 'Run `poster-node params verify` on both machines.'],
	'low-balance': ['warning', 'mesh', 'The sender runs out of funds within days', 'Fund the sender.'],
	'many-skips': ['critical', 'mesh', 'A proof skips many sectors', 'Restore the disks or mounts before the message is sent.'],
	'member-down': ['warning', 'mesh', 'A member is down', 'Start the node or repair its network. If it is gone for good, run `poster-node roster remove NAME`.'],
	'miner-unread': ['critical', 'node', "A full node does not return a miner's state", "Correct the miner in the roster, or repair the full node's state."],
	'network-version-unknown': ['warning', 'mesh', 'The network is newer than this release'],
	'nothing-left-to-prove': ['critical', 'mesh', 'No sector of a partition is readable', 'Restore the storage nodes and their mounts now.'],
	'own-prover': ['warning', 'node', 'The built-in prover failed'],
	'adapter-disconnected': ['critical', 'node', 'lotus-miner or Damocles cannot use the mesh'],
	'params-unusable': ['critical', 'node', 'A parameter file is unusable'],
	'plan-does-not-fit': ['critical', 'mesh', 'A coming deadline does not fit the running members'],
	'precheck-behind': ['warning', 'mesh', 'Pre-checks do not reach every sector'],
	'proof-held': ['critical', 'mesh', 'A proof that skips sectors is held'],
	'rehearsal-failed': ['critical', 'node', 'A rehearsal failed'],
	'role-missing': ['critical', 'mesh', 'A miner lacks a required role'],
	'roster-conflict': ['warning', 'mesh', 'Two rosters have the same version', 'Make any roster change, which signs a newer version.'],
	'sectors-at-risk': ['critical', 'mesh', 'Sectors cannot be proven'],
	'sectors-faulty': ['critical', 'mesh', 'Sectors are faulty'],
	'sender-blocked': ['critical', 'mesh', "Another program's message blocks the sender"],
	'sender-refused': ['critical', 'mesh', 'The sender cannot submit proofs', 'Fund the sender, make it a control address, and give the submitter its key.'],
	'slot-fails': ['warning', 'node', 'Proofs fail in a slot', 'Run `poster-node params verify`, and check memory and GPU.'],
	'slot-out-of-service': ['warning', 'node', 'A proving slot is out of service', "Fix the error in the worker's log output."],
	'spool-unusable': ['critical', 'node', 'A prover cannot use its spool'],
	'storage-slow': ['warning', 'node', 'A storage path is slow'],
	'storage-unavailable': ['critical', 'node', 'A storage path is unavailable'],
	'storage-unreachable': ['critical', 'node', 'A prover cannot fetch from a storage node'],
	'store-stalled': ['critical', 'node', 'A node cannot write its store', 'Free disk space in its home. The node resumes by itself.'],
	'submission-fails': ['critical', 'mesh', 'Messages land on chain and fail', 'Look up the exit code, and fix the cause that the miner actor reports.'],
	'submission-refused': ['critical', 'mesh', 'A message cannot be signed or pushed', 'Fund the sender, raise `[submitter] max_fee_fil`, or repair the wallet or full node.'],
	'submission-stuck': ['critical', 'mesh', 'A message is stuck in the mpool', 'Replace the message that blocks it, or raise `[submitter] max_fee_fil` and restart.'],
	'task-failed': ['warning', 'node', 'A background task fails'],
	'unbacked-skip': ['critical', 'mesh', 'A proof skips sectors whose storage did not answer', 'Restore the offline storage node or hung mount before the message is sent.'],
	'verdict-unknown': ['warning', 'mesh', 'The mesh cannot tell whether a miner is safe'],
	'verifier-unavailable': ['critical', 'node', 'A node cannot verify proofs', 'Run `poster-node params verify`, and free memory.'],
	'winning-slow': ['warning', 'node', 'WinningPoSt is too slow for a block'],
};
