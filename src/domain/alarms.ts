/**
 * The catalogue of alarms. A new alarm needs a row here and a section in docs/alarms.md. A critical one also goes into
 * the rules of bootstrap/alerts.yaml. Tests check both.
 */
import type { Component } from './path.ts';

/** `critical`: power is lost, or will be unless the operator acts. */
export type Severity = 'critical' | 'warning';

/**
 * - `repair`: when its cause is gone.
 * - `close`: at the latest when the deadline that it names closes.
 * - `loss`: by a repair, or when the power that it warns of is lost.
 * - `event`: it reports what has happened, and is listed for a while.
 * - `quiet`: after a day without a repeat.
 * - `recovery`: when the chain restores the power.
 */
export type Ending = 'repair' | 'close' | 'loss' | 'event' | 'quiet' | 'recovery';

interface Raised {
	readonly subject: string;
	/** The fact `code`. */
	readonly error: string | undefined;
	readonly severity: Severity;
}

/** In the texts, `{node}` is the member that reports the alarm, and the other fields are its subject and facts. */
export interface AlarmRow {
	/** Null if no proof depends on it. The facts `miner` and `node` say for which miners, and on which member. */
	readonly component: Component | null | ((alarm: Raised) => Component | null);
	/** The component does not work at all. A stage of a miner then stops all of that miner's proofs. */
	readonly breaks?: true;
	readonly ends: Ending;
	/** A `severity` fact replaces it. */
	readonly severity: Severity;
	/** Nodes that raise a `mesh` alarm for one subject report the same incident. A `node` alarm concerns only its node. */
	readonly scope: 'node' | 'mesh';
	/** The subject is the member at fault. */
	readonly blames?: 'subject';
	readonly title: string;
	/** For an alarm that can lack the fact `reason`. */
	readonly cause?: string;
	/** It holds a command. An `advice` fact comes first, and replaces it if that holds a command of its own. */
	readonly fix: string;
}

/** Within a component, an earlier row can explain a later one. */
// biome-ignore format: one row per alarm
const ROWS = {
	// Members
	'key-cloned': { component: 'member', ends: 'repair', severity: 'critical', scope: 'node', title: 'Two processes use one identity', cause: 'Another process signs with the key of {node}.', fix: 'Run `poster-node stop` in the copy of the home of {node}, and restart the original.' },
	'mesh-key-missing': { component: 'member', ends: 'repair', severity: 'warning', scope: 'mesh', title: 'A member lacks the current mesh key', blames: 'subject', fix: '`poster-node roster show` lists who has the key and when the grace period ends.' },
	'store-stalled': { component: 'member', breaks: true, ends: 'repair', severity: 'critical', scope: 'node', title: 'A node cannot write its store', fix: 'Free disk space in the home of {node}. `poster-node doctor` there tests it. The node resumes by itself.' },
	'node-isolated': { component: 'member', ends: 'repair', severity: 'critical', scope: 'node', title: 'A member reaches no other member', fix: 'Repair the network or firewall of {node}, or start the other members. `poster-node doctor` on {node} tests each connection.' },
	'member-down': { component: 'member', breaks: true, ends: 'repair', severity: 'warning', scope: 'mesh', title: 'A member is down', blames: 'subject', fix: 'Run `poster-node start` on {subject}, or repair its network. If it is gone for good, run `poster-node roster remove {subject}`.' },
	'clock-skew': { component: 'clock', ends: 'repair', severity: 'warning', scope: 'mesh', title: "A member's clock is wrong", fix: 'Run `timedatectl set-ntp true` on {subject}.' },

	// Full nodes and submitters
	'chain-permission': { component: ({ severity }) => (severity === 'critical' ? 'token' : null), breaks: true, ends: 'repair', severity: 'critical', scope: 'node', title: 'A full node rejects its API token', fix: 'Write the output of `lotus auth create-token --perm {permission}` to the token file of {node}.' },
	'chain-lost': { component: 'full-node', breaks: true, ends: 'repair', severity: 'warning', scope: 'node', title: 'A member has no working full node', fix: 'Start or repair the full node of {node}, or add another to [chain] fallback. `poster-node doctor` on {node} tests the connection.' },
	'full-node-unusable': { component: 'full-node', ends: 'repair', severity: 'warning', scope: 'node', title: 'A full node could not take over', fix: 'Repair the full node, or remove it from [chain]. `poster-node doctor` on {node} tests it.' },
	'full-nodes-disagree': { component: 'full-node', ends: 'repair', severity: 'warning', scope: 'node', title: 'Full nodes follow different chains', fix: 'Run `lotus sync status` for {subject}.' },
	'chain-stalled': { component: 'head', breaks: true, ends: 'repair', severity: 'critical', scope: 'mesh', title: 'A full node has stalled', blames: 'subject', fix: 'Run `lotus sync status` for the full node of {subject}.' },
	'miner-unread': { component: 'head', breaks: true, ends: 'repair', severity: 'critical', scope: 'node', title: "A full node does not return a miner's state", cause: 'The full node of {node} delivers new heads, but fails to return the state of {subject}. During a network upgrade, this lasts until the migration ends.', fix: 'Repair the state of the full node of {node}. If the miner is wrong, run `poster-node roster miner remove {subject}`.' },
	'announcement-differs': { component: 'head', ends: 'quiet', severity: 'warning', scope: 'mesh', title: 'Chain nodes disagree about a deadline', blames: 'subject', cause: '{subject} announced other sectors or another challenge than the full node of {node} shows.', fix: 'Run `lotus sync status` for the full nodes of {subject} and {node}. Resync the one that is behind or on a fork.' },
	'sender-refused': { component: ({ error }) => (error === 'not-enough-funds' ? 'sender' : 'submitter'), breaks: true, ends: 'repair', severity: 'critical', scope: 'mesh', title: 'The sender cannot submit proofs', fix: '`poster-node doctor` on {node} tests the sender.' },
	'submitter-fails': { component: 'submitter', breaks: true, ends: 'repair', severity: 'critical', scope: 'node', title: 'A submitter cannot sign or estimate gas', fix: '`poster-node doctor` on {node} tests the wallet and the full node.' },

	// Provers
	'params-unusable': { component: ({ subject }) => (subject.endsWith('.vk') ? 'verifier' : 'params'), breaks: true, ends: 'repair', severity: 'critical', scope: 'node', title: 'A parameter file is unusable', fix: 'Run `poster-node params fetch` on {node}.' },
	'rehearsal-failed': { component: rehearsedComponent, breaks: true, ends: 'repair', severity: 'critical', scope: 'node', title: 'A rehearsal failed', fix: 'Run `poster-node doctor` on {node}.' },
	'verifier-unavailable': { component: 'verifier', breaks: true, ends: 'repair', severity: 'critical', scope: 'node', title: 'A node cannot verify proofs', cause: 'The verify worker of {node} fails, so the node can neither accept nor submit a proof.', fix: 'Run `poster-node params verify` on {node}, and free memory.' },
	'keys-differ': { component: 'verifier', ends: 'repair', severity: 'warning', scope: 'mesh', title: 'A member uses different verifying keys', blames: 'subject', cause: 'The verifying keys of {subject} have another digest than those of {node}.', fix: 'Run `poster-node params verify` on {subject} and on {node}.' },
	'slot-out-of-service': { component: 'slot', breaks: true, ends: 'repair', severity: 'warning', scope: 'node', title: 'A proving slot is out of service', fix: "Fix the worker's error, which `poster-node status` on {node} shows." },
	'own-prover': { component: 'slot', ends: 'repair', severity: 'warning', scope: 'node', title: 'The built-in prover failed', fix: 'Run `poster-node doctor` on {node}.' },
	'slot-fails': { component: 'slot', breaks: true, ends: 'repair', severity: 'warning', scope: 'node', title: 'Proofs fail in a slot', cause: '{failures} proofs in a row failed in {subject}, the last with {code}.', fix: 'Run `poster-node params verify` on {node}, and check its memory and GPU.' },
	'crashing-partition': { component: 'slot', ends: 'close', severity: 'warning', scope: 'node', title: 'Workers crash on a partition', cause: 'The workers of {node} crashed {crashes} times on it.', fix: 'Look for out-of-memory kills in `dmesg` on {node} and free memory. Then run `poster-node claims reset {work}`.' },
	'bad-result': { component: 'slot', ends: 'quiet', severity: 'warning', scope: 'mesh', title: 'A member produced an invalid proof', blames: 'subject', cause: 'The proof that {subject} made does not verify.', fix: 'Run `poster-node params verify` on {subject}, and test its memory and GPU.' },
	'prover-resources': { component: 'slot', ends: 'repair', severity: 'warning', scope: 'node', title: 'A prover lacks memory or disk speed', fix: 'Run `free -h` and `iostat -x 5` on {node}.' },
	'reserve-in-use': { component: 'slot', ends: 'repair', severity: 'warning', scope: 'node', title: 'A reserve slot proves what the other slots cannot finish in time', fix: 'Restore or add a GPU. `poster-node plan` shows the deadlines that depend on the reserve slot.' },
	'winning-slow': { component: 'slot', ends: 'repair', severity: 'warning', scope: 'node', title: 'WinningPoSt is too slow for a block', fix: 'Run `poster-node doctor` on {node}.' },
	'spool-unusable': { component: 'spool', breaks: true, ends: 'repair', severity: 'critical', scope: 'node', title: 'A prover cannot use its spool', fix: 'Check the folder with `df -h {subject}` on {node}.' },

	// Storage, links and adapters
	'storage-unavailable': { component: ({ subject }) => (subject === 'worker' ? 'reader' : 'path'), breaks: true, ends: 'repair', severity: 'critical', scope: 'node', title: 'A storage path is unavailable', fix: '`poster-node doctor` on {node} tests each path.' },
	'storage-slow': { component: 'path', ends: 'repair', severity: 'warning', scope: 'node', title: 'A storage path is slow', fix: 'Watch the load with `iostat -x 5` on {node}.' },
	'storage-unreachable': { component: 'link', breaks: true, ends: 'repair', severity: 'critical', scope: 'node', title: 'A prover cannot fetch from a storage node', fix: '`poster-node doctor` on {node} tests the connection to {subject}.' },
	'member-unreachable': { component: 'connection', ends: 'repair', severity: 'warning', scope: 'node', title: 'A chain node cannot connect to a running member', fix: '`poster-node doctor` on {node} tests the connection to {subject}.' },
	'adapter-disconnected': { component: adapterComponent, breaks: true, ends: 'repair', severity: 'critical', scope: 'node', title: 'An adapter is disconnected', fix: 'Run `poster-node doctor` on {node}, and correct the setting that it names.' },

	// The stages of a miner
	'role-missing': { component: ({ subject }) => (subject.endsWith('/submitter') ? 'signers' : 'roles'), breaks: true, ends: 'repair', severity: 'critical', scope: 'mesh', title: 'A miner lacks a required role', fix: '`poster-node nodes` shows the roles of each member.' },
	'sender-blocked': { component: 'sender', breaks: true, ends: 'repair', severity: 'critical', scope: 'mesh', title: "Another program's message blocks the sender", fix: 'Find the message with `lotus mpool pending --local`, and replace it.' },
	'low-balance': { component: 'sender', ends: 'repair', severity: 'warning', scope: 'mesh', title: 'The sender runs out of funds within days', fix: 'Fund the sender, for example with `lotus send {sender} 1`.' },
	'low-fee-limit': { component: 'submitter', ends: 'repair', severity: 'warning', scope: 'mesh', title: 'The fee limit is too low for a coming proof', fix: 'Raise [submitter] max_fee_fil on {node}, and run `poster-node reload` there.' },
	'foreign-message': { component: 'sender', ends: 'quiet', severity: 'warning', scope: 'mesh', title: "Another program uses the mesh's sender", cause: 'A message that the mesh did not sign calls method {method} with the nonce {nonce} of its sender.', fix: 'Find the program with `lotus chain getmessage {subject}`, and give it or the mesh another control address.' },
	'fee-debt': { component: 'debt', ends: 'repair', severity: 'critical', scope: 'mesh', title: 'Fee debt stops blocks and the recovery of sectors', fix: 'Send funds to the miner, for example with `lotus send {miner} {debtFil}`.' },
	'sectors-at-risk': { component: 'sectors', ends: 'loss', severity: 'critical', scope: 'mesh', title: 'Sectors cannot be proven', fix: 'Run `poster-node sectors --miner {miner} --no-holder`.' },
	'requests-missing': { component: 'caller', breaks: true, ends: 'repair', severity: 'critical', scope: 'mesh', title: 'The other system does not request its proofs', fix: 'Check that the other system runs. `poster-node status` shows the last request of each adapter.' },
	'plan-does-not-fit': { component: 'plan', ends: 'repair', severity: 'critical', scope: 'mesh', title: 'A coming deadline does not fit the running members', fix: '`poster-node plan` shows what is missing.' },
	infeasible: { component: 'capacity', breaks: true, ends: 'loss', severity: 'critical', scope: 'mesh', title: 'The provers cannot finish before the close', fix: 'Restore or add provers or slots. `poster-node plan` shows what is missing.' },
	'nothing-left-to-prove': { component: 'proof', ends: 'close', severity: 'critical', scope: 'mesh', title: 'No sector of a partition is readable', cause: 'No storage node returned a vanilla proof for any of the sectors.', fix: 'Restore the storage nodes and their mounts now. `poster-node check --miner {miner} --deadline {deadline} --only-bad` names the causes.' },
	'proof-held': { component: 'proof', ends: 'close', severity: 'critical', scope: 'mesh', title: 'A proof that skips sectors is held', fix: 'Restore the storage before the proof is sent. `poster-node check --miner {miner} --deadline {deadline} --only-bad` lists the sectors.' },
	'unbacked-skip': { component: 'proof', ends: 'close', severity: 'critical', scope: 'mesh', title: 'A proof skips sectors whose storage did not answer', cause: 'The proof skips {skipped} of {sectors} sectors ({first}), and their storage node has not confirmed that they are lost.', fix: 'Restore the offline storage node or hung mount before the message is sent. `poster-node check --miner {miner} --deadline {deadline} --only-bad` names it.' },
	'many-skips': { component: 'proof', ends: 'close', severity: 'critical', scope: 'mesh', title: 'A proof skips many sectors', cause: 'The proof skips {skipped} of {sectors} sectors ({first}).', fix: 'Restore the disks or mounts before the message is sent. `poster-node check --miner {miner} --deadline {deadline} --only-bad` lists the sectors.' },
	'submission-stuck': { component: 'message', breaks: true, ends: 'loss', severity: 'critical', scope: 'mesh', title: 'A message is stuck in the mpool', fix: 'Raise [submitter] max_fee_fil on {node}, and run `poster-node reload` there.' },
	'submission-refused': { component: 'message', ends: 'close', severity: 'critical', scope: 'mesh', title: 'A message cannot be signed or pushed', fix: 'Fund the sender, raise [submitter] max_fee_fil, or repair the wallet or full node. `poster-node doctor` on {node} tests them.' },
	'submission-fails': { component: 'message', ends: 'close', severity: 'critical', scope: 'mesh', title: 'Messages land on chain and fail', fix: 'Fix the cause that the miner actor reports. `poster-node claims --detail --json` on {node} has the message and its exit code.' },
	'deadline-at-risk': { component: 'deadline', ends: 'loss', severity: 'critical', scope: 'mesh', title: 'A deadline closes soon without a proof on chain', fix: 'Run `poster-node claims --detail` on {node} to see what the partition waits for.' },
	'deadline-missed': { component: 'deadline', ends: 'event', severity: 'critical', scope: 'mesh', title: 'A deadline was missed', cause: 'The deadline closed without a proof on chain.', fix: 'Find the cause in `poster-node history --miner {miner}` and fix it. `poster-node faults --miner {miner}` follows the recovery.' },
	'sectors-faulty': { component: 'power', ends: 'recovery', severity: 'critical', scope: 'mesh', title: 'Sectors are faulty', fix: '`poster-node faults --miner {miner}` follows the recovery.' },
	'block-lost': { component: 'block', ends: 'event', severity: 'critical', scope: 'mesh', title: 'A block was lost', fix: '`poster-node blocks --miner {miner}` shows the times of each request.' },
	'precheck-behind': { component: 'evidence', ends: 'repair', severity: 'warning', scope: 'mesh', title: 'Pre-checks do not reach every sector', fix: '`poster-node plan` shows the speed of each storage path.' },
	'verdict-unknown': { component: 'evidence', ends: 'repair', severity: 'warning', scope: 'mesh', title: 'The mesh cannot tell whether a miner is safe', fix: '`poster-node status` says which evidence is missing.' },

	// Beside the path
	'alert-delivery': { component: null, ends: 'repair', severity: 'warning', scope: 'mesh', title: 'Notifications are not delivered', fix: 'Repair the receiver, or correct its URL and run `poster-node reload`. Then run `poster-node alerts test` on {node}.' },
	'bad-submission': { component: null, ends: 'quiet', severity: 'warning', scope: 'mesh', title: 'A member published an invalid message', blames: 'subject', cause: '{subject} published a message that fails validation with {fault}.', fix: 'Upgrade {subject}. If its key may be stolen, run `poster-node roster remove {subject}`.' },
	'double-submission': { component: null, ends: 'event', severity: 'warning', scope: 'mesh', title: 'A partition was paid for twice', cause: 'Two messages for it landed on chain.', fix: 'If this repeats, repair the network between the submitters. `poster-node doctor` on {node} shows its connections.' },
	'entries-set-aside': { component: null, ends: 'repair', severity: 'warning', scope: 'node', title: 'Store entries could not be loaded', cause: '{node} started without stored entries that it cannot load ({entries} in all).', fix: 'Look for disk errors in `dmesg` on {node}, then restart the node.' },
	'holdings-too-large': { component: null, ends: 'repair', severity: 'warning', scope: 'node', title: 'A sector list is too large to publish', cause: 'The list of {sectors} sectors needs more than {maxPages} pages.', fix: 'Divide the storage paths of {node} among several nodes. `poster-node sectors --miner {subject}` lists them.' },
	'key-file-unusable': { component: null, ends: 'repair', severity: 'warning', scope: 'node', title: 'A key file would fail the next start', fix: 'Restore the file, then run `poster-node doctor` on {node}.' },
	'network-version-unknown': { component: null, ends: 'repair', severity: 'warning', scope: 'mesh', title: 'The network is newer than this release', fix: 'Watch the next proofs land in `poster-node claims`.' },
	'reload-failed': { component: null, ends: 'repair', severity: 'warning', scope: 'node', title: 'A reload refused the config', fix: '`poster-node doctor` on {node} shows the error.' },
	'roster-conflict': { component: null, ends: 'quiet', severity: 'warning', scope: 'mesh', title: 'Members have different rosters', cause: 'Two different rosters have the same version.', fix: 'If it stays, compare `poster-node roster show` on the members, and look for a roster that is refused or cannot be saved in their logs.' },
	'roster-edit-lost': { component: null, ends: 'repair', severity: 'warning', scope: 'mesh', title: 'A roster edit was lost', fix: 'Check `poster-node roster show`, and repeat the edit.' },
	'task-failed': { component: null, ends: 'repair', severity: 'warning', scope: 'node', title: 'A background task fails', fix: '`poster-node status` on {node} shows whether the task still fails.' },
} as const satisfies Record<string, AlarmRow>;

export type Code = keyof typeof ROWS;

export const ALARMS: Readonly<Record<Code, AlarmRow>> = ROWS;

/** The subject names what failed: a worker, the sectors of a storage node, a slot or its program. */
function rehearsedComponent({ subject }: Raised): Component {
	if (subject.startsWith('sectors of ')) return 'read';
	if (subject === 'check worker') return 'spool';
	return subject === 'verifier' ? 'verifier' : 'slot';
}

/** An adapter that withdraws for lack of a prover is not at fault. No deadline depends on one for WinningPoSt. */
function adapterComponent({ subject, error }: Raised): Component {
	const isWinning = subject.includes('-winning/');
	if (error === 'request-no-prover') return isWinning ? 'block' : 'capacity';
	return isWinning ? 'winning-adapter' : 'adapter';
}
