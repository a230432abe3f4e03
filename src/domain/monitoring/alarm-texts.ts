/**
 * What the operator reads for each alarm. A fix starts with the one thing to do first.
 *
 * The code that raises an alarm gives only its facts (alarms.ts). `textsOf` turns them into a cause and a fix. A row
 * without a `cause` shows the fact `reason`, and a row without a `fix` shows the fact `advice`.
 */

import { joinFixes, LAST_RESORT } from '../../text/fix.ts';
import { coarseDuration, countOf } from '../../text/format.ts';
import { shellCommand } from '../../text/shell.ts';
import { UNKNOWN_PROOF_TYPE } from '../proofs/proof.ts';
import type { Alarm, Code, Diagnosis, Facts } from './alarms.ts';
import { adviceOf, type Setup, type Step, UNKNOWN_SOFTWARE } from './setup.ts';

/** What a text can name beside the facts. */
export interface Names {
	/** The member that reports the alarm. */
	readonly reporter: string;
	/** The subject, with a member's name in place of its peer id. */
	readonly subject: string;
	/** The value for `--miner` in a command that accepts a list. It is `all` in the fix for several miners. */
	readonly miners: string;
	readonly setup: Setup;
}

type Sentence<C extends Code> = (alarm: Facts<C> & Names) => string;

/** `cause` may be left out if the facts always have a `reason`, and `fix` if they always have `advice`. Each fix holds a command. */
type Text<C extends Code> = {
	readonly title: string;
	/** The title of several that began together. */
	readonly many?: (count: number) => string;
	readonly cause?: Sentence<C>;
	readonly fix?: Sentence<C>;
} & (Facts<C> extends Pick<Diagnosis, 'reason'> ? unknown : { readonly cause: Sentence<C> }) &
	(Facts<C> extends Pick<Diagnosis, 'advice'> ? unknown : { readonly fix: Sentence<C> });

/** Ends the fix for faulty sectors. A page leaves it out once the operator has run it. */
export const ACCEPT_LOSS = `${LAST_RESORT} if the sectors are lost for good, accept that with \`poster-node alerts ack sectors-faulty\`.`;

/** The title of `member-down` after `stop --drain`. */
export const DRAINED_TITLE = 'A member was drained';
/** The title of `deadline-at-risk` from the close until the full node shows whether a proof has landed. */
export const CLOSED_TITLE = 'A deadline has closed, and its proof is not confirmed';

const WORK_ID_CHARS = 8;

const command = (...words: readonly (string | number | undefined)[]): string =>
	`\`${shellCommand(['poster-node', ...words.map(String)])}\``;

/** Puts the advice of the check, if there is any, before a text of the catalogue. */
const afterAdvice = ({ advice }: { readonly advice?: string }, text: string): string => joinFixes(advice, text);

/**
 * Builds a fix that gives the advice and then points to `doctor`. Advice with a step (setup.ts) already ends in a
 * command, so it gets no second one.
 */
const thenDoctor =
	(purpose: string) =>
	(alarm: Names & Step & { readonly advice?: string }): string =>
		(alarm.step && alarm.advice) || afterAdvice(alarm, `\`poster-node doctor\` on ${alarm.reporter} ${purpose}.`);

/** `check` tests one deadline at a time. `checkOrder` lists them, but an alarm that release 0.16 has stored names only one. */
function checkFaults(a: Facts<'sectors-faulty'> & Names): string {
	const [first, ...others] = (a.checkOrder ?? `${a.deadlineToCheck ?? a.deadline}`).split(',');
	if (!first) return '';
	const repeat = others.length > 0 ? ` Repeat it with the other deadlines: ${others.join(', ')}.` : '';
	return `${command('check', '--miner', a.miners, '--deadline', first, '--faulty')} names the bad sectors.${repeat} `;
}

/** Appends a step (setup.ts) to the advice, for a code whose alarms all need the same command. */
const withStep = (step: Step, advice: string | undefined, { setup }: Names): string =>
	adviceOf({ ...step, advice }, setup);

const checkCommand = ({ miners, deadline }: Names & { readonly deadline?: number }): string =>
	command('check', '--miner', miners, '--deadline', deadline, '--only-bad');

const skips = ({ skipped, sectors, first }: Facts<'many-skips'>): string =>
	`The proof skips ${skipped} of ${sectors} sectors (${first})`;

function capacityText({ close, items, slots, neededMs, leftMs }: Facts<'infeasible'>): string {
	const [needed, left] = [neededMs, leftMs].map((ms) => coarseDuration(Math.max(0, ms)));
	const work = `${countOf(items, 'partition')} must be proven before epoch ${close}`;
	return `${work}. That takes ${needed}, with ${left} left and ${countOf(slots, 'slot')} in service.`;
}

function unreadCause(a: Facts<'miner-unread'> & Names): string {
	if (a.error?.startsWith(UNKNOWN_PROOF_TYPE)) return `${a.reporter} cannot follow ${a.miner}, because ${a.error}.`;
	return `The full node of ${a.reporter} delivers new heads, but fails to return the state of ${a.miner}${a.error ? `: ${a.error}` : ''}. During a network upgrade, this lasts until the migration ends.`;
}

function unreadFix(a: Facts<'miner-unread'> & Names): string {
	if (a.error?.startsWith(UNKNOWN_PROOF_TYPE))
		return 'Upgrade poster-node on every member. Until then, your miner software must prove without the mesh.';
	return `Check that ${a.miner} is your miner's address on this network. If it is, repair the state of the full node of ${a.reporter}. ${LAST_RESORT} if the address is wrong, run ${command('roster', 'miner', 'remove', a.miner)}.`;
}

function downFix({ subject, site, ownSite }: Facts<'member-down'> & Names): string {
	if (ownSite !== undefined)
		return `Check the network between the sites ${ownSite} and ${site}. If ${site} has lost power, restore it. \`poster-node nodes\` shows who is back.`;
	return `Start the poster-node service on ${subject}, or run \`poster-node start\` there if it has no service. If the node hangs, restart it. If it runs, repair its network. ${LAST_RESORT} if the machine is gone for good, run ${command('roster', 'remove', subject)}.`;
}

function miningFix({ miner, setup }: Facts<'blocks-missing'> & Names): string {
	const unknown = `Check that the program that mines for ${miner} runs, and read its log. ${UNKNOWN_SOFTWARE}`;
	return `${setup.software?.miningAdvice(miner) ?? unknown} ${command('blocks', '--miner', miner)} shows the requests that reached the mesh.`;
}

// biome-ignore format: one row per alarm
export const TEXTS: { readonly [C in Code]: Text<C> } = {
	// Members
	'key-cloned': { title: 'Two processes use one identity', cause: (a) => `Another process signs with the key of ${a.reporter}.`, fix: (a) => `Run \`poster-node stop\` in the copy of the home of ${a.reporter}, and restart the original.` },
	'mesh-key-missing': { title: 'A member lacks the current mesh key' },
	'store-stalled': { title: 'A node cannot write its database', fix: (a) => a.advice ?? `Check whether the disk with the home of ${a.reporter} is full or hangs, and free space or repair it. \`poster-node doctor\` there tests it. The node resumes by itself.` },
	'node-isolated': { title: 'A member reaches no other member', fix: (a) => `Repair the network or firewall of ${a.reporter}, or start the other members. \`poster-node doctor\` on ${a.reporter} tests each connection.` },
	'member-down': { title: 'A member is down', many: (count) => `${count} members are down`, fix: (a) => a.advice ?? downFix(a) },
	'member-outdated': { title: 'A member runs a release that is too old', fix: (a) => `Upgrade poster-node on ${a.subject}, and restart it. docs/upgrades.md has the steps, and \`poster-node nodes\` shows each member's release.` },
	'clock-skew': { title: "A member's clock is wrong" },

	// Full nodes and submitters
	'chain-permission': { title: 'A full node rejects its API token' },
	'chain-lost': { title: 'A member has no working full node', fix: (a) => `Start or repair the full node of ${a.reporter}. If it runs, check the network and firewall between them, or add another to [chain] fallback. \`poster-node doctor\` on ${a.reporter} tests the connection.` },
	'full-node-unusable': { title: 'A full node fails its checks', fix: (a) => thenDoctor('tests it')({ ...a, advice: afterAdvice(a, `${LAST_RESORT} if it cannot be repaired, remove it from [chain].`) }) },
	'full-nodes-disagree': { title: 'Full nodes follow different chains', fix: (a) => withStep({ step: 'sync' }, a.advice, a) },
	'chain-stalled': { title: 'A full node has stalled', fix: (a) => withStep({ step: 'sync' }, a.advice, a) },
	'miner-unread': { title: "A member cannot read a miner's state", cause: unreadCause, fix: unreadFix },
	'announcement-differs': { title: 'Chain nodes disagree about a deadline', cause: (a) => `${a.subject} announced other sectors or another challenge than the full node of ${a.reporter} shows.`, fix: (a) => withStep({ step: 'sync' }, `Compare the full nodes of ${a.subject} and ${a.reporter}, and resync the one that is behind or on a fork.`, a) },
	'sender-refused': { title: 'A sender cannot submit proofs', fix: (a) => (a.component === 'caller-sender' || a.component === 'block' ? a.advice : thenDoctor('tests the sender')(a)) },
	'submitter-fails': { title: 'A submitter cannot sign', fix: thenDoctor('tests the wallet and the full node') },

	// Provers
	'params-unusable': { title: 'A parameter file is unusable', fix: thenDoctor('tests the file') },
	'rehearsal-failed': { title: 'A step of proving fails its test', fix: thenDoctor('repeats the test') },
	'verifier-unavailable': { title: 'A node cannot verify proofs', cause: (a) => `The verify worker of ${a.reporter} fails, so the node can neither accept nor submit a proof.`, fix: (a) => `Run \`poster-node params verify\` on ${a.reporter}, and free memory.` },
	'keys-differ': { title: 'A member uses different verifying keys', cause: (a) => `The verifying keys of ${a.subject} have another digest than those of ${a.reporter}.`, fix: (a) => `Run \`poster-node params verify\` on ${a.subject} and on ${a.reporter}.` },
	'slot-out-of-service': { title: 'A proving slot is out of service', fix: (a) => afterAdvice(a, `\`poster-node status\` on ${a.reporter} shows the slot's state.`) },
	'own-prover': { title: 'The built-in prover failed' },
	'slot-fails': { title: 'Proofs fail in a slot', cause: (a) => ('reason' in a ? a.reason : `${countOf(a.failures, 'proof')} failed in ${a.subject} since its last valid one, the latest with ${a.code}.`), fix: (a) => afterAdvice(a, `Run \`poster-node params verify\` on ${a.reporter}, and check its memory and GPU.`) },
	'crashing-partition': { title: 'Workers crash on a partition', cause: (a) => `The workers of ${a.reporter} crashed ${a.crashes} times on it.`, fix: (a) => `Look for out-of-memory kills in \`dmesg\` on ${a.reporter} and free memory. Then run ${command('claims', 'reset', a.work?.slice(0, WORK_ID_CHARS))}.` },
	'bad-result': { title: 'A member produced an invalid proof', cause: (a) => `The proof that ${a.subject} made does not verify.`, fix: (a) => `Run \`poster-node params verify\` on ${a.subject}, and test its memory and GPU.` },
	'prover-resources': { title: 'A prover lacks memory, disk speed or a working driver', fix: (a) => afterAdvice(a, `\`free -h\`, \`iostat -x 5\` and \`nvidia-smi\` on ${a.reporter} show its state.`) },
	'reserve-in-use': { title: 'A reserve slot proves what the other slots cannot finish in time', fix: () => 'Restore or add a GPU. `poster-node plan` shows the deadlines that depend on the reserve slot.' },
	'winning-slow': { title: 'WinningPoSt is too slow for a block', fix: thenDoctor('shows the engine') },
	'spool-unusable': { title: 'A prover cannot use its spool directory', fix: thenDoctor('tests the spool') },

	// Storage, links and adapters
	'storage-unavailable': { title: 'A storage path is unavailable', fix: thenDoctor('tests each path') },
	'storage-slow': { title: 'A storage path is slow' },
	'storage-unreachable': { title: 'A prover cannot fetch from a storage node', fix: (a) => thenDoctor(`tests the connection to ${a.node}`)(a) },
	'member-unreachable': { title: 'A chain node cannot connect to a running member', fix: (a) => thenDoctor(`tests the connection to ${a.node}`)(a) },
	'adapter-disconnected': { title: 'An adapter is disconnected', fix: thenDoctor('tests the adapter') },

	// The stages of a miner
	'role-missing': { title: 'A miner lacks a required role', fix: (a) => afterAdvice(a, '`poster-node nodes` shows the roles of each member.') },
	'sender-blocked': { title: "Another program's message blocks the sender" },
	'low-balance': { title: 'The sender is low on funds' },
	'low-fee-limit': { title: 'The fee limit is too low for a coming proof' },
	'foreign-message': { title: "Another program uses the mesh's sender", fix: (a) => withStep({ step: 'message', target: a.subject }, 'Find the program, and give it or the mesh another control address.', a) },
	'fee-debt': { title: 'Fee debt stops blocks and the recovery of sectors' },
	// `check` reads with the mesh, so it shows nothing about sectors that only the miner software cannot read.
	'sectors-at-risk': { title: 'Sectors cannot be proven', fix: (a) => (a.step === 'attach' || a.outage !== undefined ? a.advice : afterAdvice(a, `Then run ${command('check', '--miner', a.miners, '--deadline', a.deadline)}.`)) },
	'miner-software-down': { title: 'Your miner software cannot work', fix: (a) => afterAdvice(a, `If [[miner_software]] on ${a.reporter} lists an address that you no longer use, correct it and run \`poster-node reload\`.`) },
	'requests-missing': { title: 'Your miner software does not request its proofs', fix: (a) => afterAdvice(a, '`poster-node status` shows the last request of each adapter.') },
	'plan-does-not-fit': { title: 'A coming deadline will fail unless something changes' },
	infeasible: { title: 'The provers cannot finish before the close', cause: capacityText, fix: () => 'Restore or add provers or slots. `poster-node plan` shows what is missing.' },
	'nothing-left-to-prove': { title: 'No sector of a partition is readable', cause: () => 'No storage node returned a vanilla proof for any of the sectors.', fix: (a) => `Restore the storage nodes and their mounts now. ${checkCommand(a)} names the causes.` },
	'proof-held': { title: 'A proof that skips sectors is held', fix: (a) => afterAdvice(a, `${LAST_RESORT} if the sectors are lost, send the proof now with ${command('sectors', 'give-up', '--miner', a.miners, '--deadline', a.deadline)}.`) },
	'unbacked-skip': { title: 'A proof skips sectors whose storage did not answer', cause: (a) => `${skips(a)}, and their storage node has not confirmed that they are lost.`, fix: (a) => `Restore the offline storage node or hung mount before the message is sent. ${checkCommand(a)} names it.` },
	'many-skips': { title: 'A proof skips many sectors', cause: (a) => `${skips(a)}.`, fix: (a) => `Restore the disks or mounts before the message is sent. ${checkCommand(a)} lists the sectors.` },
	'submission-stuck': { title: 'A message is stuck in the mpool' },
	'submission-refused': { title: 'A message cannot be signed or pushed', fix: (a) => thenDoctor('tests the sender')({ advice: 'Fund the sender, raise [submitter] max_fee_fil, or repair the wallet or full node.', ...a }) },
	'submission-fails': { title: 'Messages land on chain and fail', fix: (a) => `Fix the cause that the miner actor reports. \`poster-node claims --detail --json\` on ${a.reporter} has the message and its exit code.` },
	'deadline-at-risk': { title: 'A deadline is about to be missed', fix: (a) => a.advice ?? `Run \`poster-node claims --detail\` on ${a.reporter} to see what the partition waits for.` },
	'deadline-missed': { title: 'A deadline was missed', many: (count) => `${count} deadlines were missed`, fix: (a) => `${a.advice ?? 'Repair the cause. `poster-node history` shows it for each partition.'} In active mode the mesh declares the recovery, unless [recovery] is off. Otherwise your miner software must. ${command('faults', '--miner', a.miners)} follows the recovery.` },
	'sectors-faulty': { title: 'Sectors are faulty', fix: (a) => afterAdvice(a, `${checkFaults(a)}${ACCEPT_LOSS}`) },
	'block-lost': { title: 'A block was lost', many: (count) => `${count} blocks were lost`, fix: (a) => afterAdvice(a, `${command('blocks', '--miner', a.miner)} shows the times of each request.`) },
	'blocks-missing': { title: 'A miner has stopped producing blocks', many: (count) => `${count} miners have stopped producing blocks`, fix: miningFix },
	'precheck-behind': { title: 'Pre-checks do not reach every sector' },
	'verdict-unknown': { title: 'The mesh cannot tell whether a miner is safe', fix: (a) => afterAdvice(a, '`poster-node status` says what the mesh could not test.') },

	// Beside the path
	'alert-delivery': { title: 'Notifications are not delivered', fix: (a) => `Repair the receiver, or correct its URL and run \`poster-node reload\`. Then run \`poster-node alerts test\` on ${a.reporter}.` },
	'bad-submission': { title: 'A member published an invalid message', fix: (a) => `Upgrade ${a.subject}. ${LAST_RESORT} if its key may be stolen, run ${command('roster', 'remove', a.subject)}.` },
	'double-submission': { title: 'A partition was paid for twice', cause: (a) => a.reason ?? 'Two messages for it landed on chain.', fix: (a) => a.advice ?? `If this repeats, repair the network between the submitters. \`poster-node doctor\` on ${a.reporter} shows its connections.` },
	'entries-set-aside': { title: 'Database entries could not be loaded', cause: (a) => `${a.reporter} started without stored entries that it cannot load (${a.entries} in all).`, fix: (a) => `Look for disk errors in \`dmesg\` on ${a.reporter}, then restart the node.` },
	'holdings-too-large': { title: 'A sector list is too large to publish', cause: (a) => `The list of ${a.sectors} sectors needs more than ${a.maxPages} pages.`, fix: (a) => `Divide the storage paths of ${a.reporter} among several nodes. ${command('sectors', '--miner', a.miners)} lists them.` },
	'key-file-unusable': { title: 'A key file would fail the next start', fix: thenDoctor('tests the file') },
	'recovery-undeclared': { title: 'Healthy sectors stay faulty unless you declare them recovered', fix: (a) => afterAdvice(a, `${command('faults', '--miner', a.miners)} lists the faults of all deadlines.`) },
	'reload-failed': { title: 'A reload refused the config' },
	'roster-conflict': { title: 'Members have different rosters', cause: () => 'Two different rosters have the same version.', fix: () => 'If it stays, compare `poster-node roster show` on the members, and look for a roster that is refused or cannot be saved in their logs.' },
	'roster-edit-lost': { title: 'A roster edit was lost', fix: (a) => afterAdvice(a, '`poster-node roster show` prints the roster in force.') },
	'standby-sending': { title: 'Your miner software missed a proof, and may be losing blocks', fix: (a) => a.advice ?? `Check that your miner software runs and that its full node is in sync, and fix any error in its log. ${command('blocks', '--miner', a.miner)} shows whether it still mines. This alarm ends when it proves a deadline in time.` },
	'task-failed': { title: 'A background task fails', fix: (a) => afterAdvice(a, `\`poster-node status\` on ${a.reporter} shows whether the task still fails.`) },
};

export function textsOf<C extends Code>(
	{ code, facts }: { readonly code: C; readonly facts: Facts<C> },
	names: Names,
): { readonly cause: string; readonly fix: string } {
	const { title, cause, fix }: Text<C> = TEXTS[code];
	const { reason = `${title}.` } = facts as Partial<Diagnosis>;
	const setup = { ...names.setup, fullNode: facts.program ?? names.setup.fullNode };
	const advice = adviceOf(facts as Alarm['facts'], setup);
	const alarm = { ...facts, ...names, setup, ...(advice && { advice }) };
	// The code that raises an alarm rarely knows which software runs the miner, so its name is filled in here.
	const named = (text: string): string =>
		setup.software ? text.replace(/your miner software/gi, setup.software.name) : text;
	return { cause: named(cause?.(alarm) ?? reason), fix: named(fix?.(alarm) ?? advice) };
}
