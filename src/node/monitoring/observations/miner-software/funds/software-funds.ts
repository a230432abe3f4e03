/**
 * Raises `sender-refused` if the miner software could not sign or pay for a proof now, so that the operator can act before
 * the next deadline. Each program's rules for paying are in programs/. In standby and active mode the mesh sends what
 * is missing, so only the key for blocks is checked.
 *
 * Invariant: a failed read of the chain neither raises nor clears the alarm.
 *
 * Example: Curio reserves 5 FIL for each proof, and the address that it picks has 2. The check at epoch 1000 raises
 * the alarm. The operator adds funds at 1001, and the next check, at 1004, clears it.
 *
 * Adding funds is not always enough, because some programs never retry a message that they could not pay for. If that
 * may have happened in the open deadline, `#afterRepair` keeps the alarm until the proofs have landed. If they become
 * overdue, it raises a second alarm, which says how to send them again.
 */
import { minerAddress } from '../../../../../codec/chain/address.ts';
import type { ChainView } from '../../../../../core/api.ts';
import type { TipSetKey } from '../../../../../domain/chain/chain.ts';
import { expected, isPosterError } from '../../../../../domain/errors.ts';
import type { ActorId } from '../../../../../domain/ids.ts';
import { limits } from '../../../../../domain/limits.ts';
import { sendsNothing } from '../../../../../domain/modes/mode.ts';
import type { Facts } from '../../../../../domain/monitoring/alarms.ts';
import type { Challenge } from '../../../../../domain/work.ts';
import type { Needs } from '../../../../base/node-base.ts';
import type { Account, Accounts, PaymentFault, Program } from '../../../../programs/common/program.ts';
import { setupsIn } from '../../../../programs/common/setup.ts';
import { unprovenIn } from '../deadlines/activity.ts';
import type { SoftwareSources } from '../deadlines/deadline-watch.ts';
import { usualMargin } from '../deadlines/usual-time.ts';
import { findSoftware } from '../find-software.ts';
import { targetsOf } from '../probes/probe.ts';
import { MINING, passedProbesIn } from '../probes/probe-results.ts';
import { AccountReader } from './accounts.ts';

/** The epochs between two checks of a miner. */
const CHECK_EPOCHS = 4;

type Sources = SoftwareSources & Needs<'settings'>;

type Signer = Pick<Account, 'address' | 'key'>;

interface Checked {
	readonly epoch: number;
	/** The result holds only while this stays the same. */
	readonly mustPay: boolean;
	/** Null if the software can sign and pay. */
	readonly facts: Facts<'sender-refused'> | null;
}

export class SoftwareFunds {
	readonly #sources: Sources;
	readonly #accounts: AccountReader;
	/** Each miner's last completed check. */
	readonly #checked = new Map<ActorId, Checked>();
	/** The last epoch in which a check found that the miner's software could not pay. */
	readonly #unpaidEpochs = new Map<ActorId, number>();

	constructor(sources: Sources) {
		this.#sources = sources;
		this.#accounts = new AccountReader(sources.chain, sources.values);
	}

	/** Call this at every head. A failed read keeps the last result. */
	async update(views: readonly ChainView[], at: TipSetKey): Promise<void> {
		for (const [miner, { mustPay }] of this.#checked)
			if (!views.some((view) => view.miner === miner && softwarePays(view) === mustPay)) this.#checked.delete(miner);
		// All miners are checked in the same epochs, so that one rise of the base fee raises their alarms together.
		const roundOf = (epoch: number): number => Math.floor(epoch / CHECK_EPOCHS);
		const due = views.filter(({ miner, epoch }) => roundOf(epoch) !== roundOf(this.#checked.get(miner)?.epoch ?? -1));
		for (const view of due) {
			const facts = await this.#check(view, at).catch(expected);
			if (facts === undefined || isPosterError(facts)) continue;
			this.#checked.set(view.miner, { epoch: view.epoch, mustPay: softwarePays(view), facts });
		}
		const faults = this.#checked.values().flatMap(({ facts }) => (facts ? [facts] : []));
		// A low limit, low funds and unsent proofs need different repairs, so one that follows another is a new incident.
		const subjectOf = ({ miner, code, deadline }: Facts<'sender-refused'>): string => {
			if (deadline !== undefined) return `${miner} deadline ${deadline}`;
			if (code === 'wallet-no-key') return `${miner} (keys)`;
			return code === 'wallet-fee-cap' ? `${miner} (fee limit)` : miner;
		};
		this.#sources.alarms.replace('sender-refused', new Map(faults.map((facts) => [subjectOf(facts), facts])));
	}

	/** Null if the software can sign and pay. Undefined until the miner's state is known. */
	async #check(view: ChainView, at: TipSetKey): Promise<Facts<'sender-refused'> | null | undefined> {
		const { health, members, values } = this.#sources;
		const state = health.state(view.miner);
		if (state === undefined) return undefined;
		const { program, setup } = findSoftware(members.list(), setupsIn(values), view.miner);
		const signsBlocks = !program.hasOwnSigner && !setup.isMiningOff && this.#mines(view.miner);
		if (!softwarePays(view)) {
			if (!signsBlocks) return null;
			const address = state.info.worker;
			const { key } = await this.#accounts.keyOf(address, view.epoch, at);
			return this.#blockKeyFault(view.miner, program, { address, key });
		}
		const [accounts, reserved, senders] = await Promise.all([
			this.#accounts.read(view, state.info, at),
			this.#accounts.ids(setup.reserved, at),
			setup.senders && this.#accounts.ids(setup.senders, at),
		]);
		const livePartitions = state.deadlines.map(
			({ partitions }) => partitions.filter(({ live }) => live.size > 0).length,
		);
		const fault =
			(await this.#proofKeyFault(view.miner, program, accounts)) ??
			program.paymentFault({
				...accounts,
				setup: { ...setup, reserved, ...(senders && { senders }) },
				prices: view,
				partitions: Math.max(1, ...livePartitions),
			});
		// A warning about funds can stand for months, so it must not hide the page for lost blocks.
		const pages = fault !== null && fault.severity === undefined;
		const noBlocks = signsBlocks && !pages ? await this.#blockKeyFault(view.miner, program, accounts.worker) : null;
		if (fault === null) return this.#afterRepair(view, program) ?? noBlocks;
		if (noBlocks !== null) return noBlocks;
		// With a low fee limit the message is sent too, and waits in the mpool.
		const failsToSend = pages && fault.code !== 'wallet-fee-cap';
		if (failsToSend) this.#unpaidEpochs.set(view.miner, view.epoch);
		const resend = failsToSend ? unsentIn(view, program)?.advice : undefined;
		const advice = resend === undefined ? fault.advice : `${fault.advice} ${resend}`;
		return { ...fault, advice, component: 'caller-sender', miner: minerAddress(view.miner) };
	}

	/** A proof can be sent from any of the miner's addresses. */
	async #proofKeyFault(
		miner: ActorId,
		program: Program,
		{ owner, worker, controls }: Accounts,
	): Promise<PaymentFault | null> {
		const host = await this.#daemonWithout(miner, program, [worker, owner, ...controls]);
		if (host === undefined) return null;
		return {
			code: 'wallet-no-key',
			sender: worker.address,
			reason: `${program.name} cannot sign a proof or a block. The wallet of its full node on ${host} has no key of the miner's worker, owner or control addresses.`,
			advice: importAdvice(program, host, worker.key),
		};
	}

	/** A Curio cluster may leave the blocks to another program. While no machine answers, an open alarm stays. */
	#mines(miner: ActorId): boolean {
		const { core, values } = this.#sources;
		const hasPassed = passedProbesIn(values);
		return hasPassed(core.self, 'caller-process', miner) ? hasPassed(core.self, MINING, miner) : this.#hadNoKey(miner);
	}

	#hadNoKey(miner: ActorId): boolean {
		return this.#checked.get(miner)?.facts?.code === 'wallet-no-key';
	}

	/** Only the worker signs blocks. */
	async #blockKeyFault(miner: ActorId, program: Program, worker: Signer): Promise<Facts<'sender-refused'> | null> {
		const host = await this.#daemonWithout(miner, program, [worker]);
		if (host === undefined) return null;
		return {
			component: 'block',
			miner: minerAddress(miner),
			code: 'wallet-no-key',
			sender: worker.address,
			title: `${program.name} mines no blocks`,
			reason: `${program.name} cannot sign a block. The wallet of its full node on ${host} has no key of the miner's worker.`,
			advice: importAdvice(program, host, worker.key),
		};
	}

	/**
	 * The host of the software's full node, if that is one of ours and has none of these keys. We ask that very wallet,
	 * because the denial may have come from a fallback, which needs no keys. A failed call keeps the last result.
	 *
	 * Lotus and Curio sign with the first of their full nodes while it works, and try no other wallet for a missing key
	 * (`makeNodeProxy` in Lotus's cli/util/api.go, `FullNodeProxy` in Curio's deps/apiinfo.go).
	 */
	async #daemonWithout(miner: ActorId, program: Program, accounts: readonly Signer[]): Promise<string | undefined> {
		const { settings, chain } = this.#sources;
		if (program.hasOwnSigner || !this.#accounts.areAllDenied(accounts)) return undefined;
		const record = settings.current.minerSoftware?.find(({ miners }) => miners.includes(miner));
		const [daemon] = record === undefined ? [] : targetsOf(record).fullNodes;
		const keys = accounts.flatMap(({ address, key }) => (key === address ? [] : key));
		if (daemon === undefined || keys.length === 0) return undefined;
		const answers = await Promise.all(keys.map((key) => chain.walletHasAt(daemon.href, key).catch(expected)));
		const lacksAll = answers.every((answer) => (isPosterError(answer) ? this.#hadNoKey(miner) : answer === false));
		return lacksAll ? new URL(daemon.label).host : undefined;
	}

	/**
	 * The software can pay now. Returns null, which ends the alarm, unless it could not pay during the open deadline and
	 * may have given up on those proofs.
	 */
	#afterRepair(view: ChainView, program: Program): Facts<'sender-refused'> | null {
		const unsent = unsentIn(view, program);
		const unpaidEpoch = this.#unpaidEpochs.get(view.miner) ?? -Infinity;
		const lastCheck = this.#checked.get(view.miner);
		if (unsent === undefined || !lastCheck?.facts || unpaidEpoch < unsent.challenge.open) return null;
		const { sender, miner } = lastCheck.facts;
		const { deadline } = unsent.challenge;
		const advice = `Check that ${program.name} has finished the proofs. ${unsent.advice}`;
		// At the first check after the repair, the operator may already have made the software send again. So we keep the
		// old alarm, and raise the second only if the proofs are still missing later.
		if (lastCheck.epoch === unpaidEpoch || this.#mayStillProve(view, unsent.challenge)) {
			const reason = `${program.name} can pay again. This alarm ends when the proofs of deadline ${deadline} have landed.`;
			return { ...lastCheck.facts, reason, advice };
		}
		return {
			component: 'caller-sender',
			miner,
			sender,
			deadline,
			title: `${program.name} can pay again, but has not sent its proofs`,
			reason: `${program.name} could not pay while deadline ${deadline} was open, and does not repeat a message that has failed.`,
			advice,
		};
	}

	/** True until the time at which such a deadline usually lands. A proof that is not finished has not failed to send. */
	#mayStillProve({ miner, epoch }: ChainView, { deadline, close }: Challenge): boolean {
		const { health, history } = this.#sources;
		const summary = health.summaries().find(({ minerId }) => minerId === miner);
		const open = summary?.deadlines[deadline];
		const margin = summary && open && usualMargin(history, summary, open);
		return margin !== undefined && close - epoch > Math.max(margin - CHECK_EPOCHS, limits.atRiskEpochs);
	}
}

function softwarePays({ mode }: ChainView): boolean {
	return sendsNothing(mode?.mode);
}

function importAdvice({ name }: Program, host: string, workerKey: string): string {
	return `Import the miner's keys into the full node on ${host}, beginning with that of the worker ${workerKey}. If ${name} uses another full node now, correct full_nodes in its [[miner_software]] entry.`;
}

/** The open deadline, if it lacks proofs that the program would not send again by itself. */
function unsentIn(view: ChainView, { sendAgain }: Program): { challenge: Challenge; advice: string } | undefined {
	const open = unprovenIn(view);
	if (open === undefined || sendAgain === undefined) return undefined;
	const partitions = open.due.flatMap(({ partition }) => (open.posted?.has(partition) ? [] : partition));
	return { challenge: open.challenge, advice: sendAgain(open.challenge, partitions) };
}
