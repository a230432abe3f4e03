/** Checks that a caller can pay for its next proof. Its choice of address follows Lotus's storage/ctladdr/addresses.go. */
import { minerAddress } from '../../../../codec/address.ts';
import type { ChainView } from '../../../../core/api.ts';
import type { Facts } from '../../../../domain/alarms.ts';
import type { MinerInfo, TipSetKey } from '../../../../domain/chain.ts';
import { expected, isPosterError } from '../../../../domain/errors.ts';
import { filText, findShortfall } from '../../../../domain/fees.ts';
import type { ActorId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import { hasSender } from '../../../../domain/roster.ts';
import { parseFil } from '../../../../input/values.ts';
import type { CallerSources } from './caller-watch.ts';
import { CALLERS, type Caller, callerOf, offersFor } from './callers.ts';
import { type LotusSetup, lotusSetupOf } from './lotus-setup.ts';

/** The default of `MaxWindowPoStGasFee` in Lotus and Curio. Damocles' default is lower. */
const DEFAULT_MAX_FEE = parseFil('5');
/** The epochs between two checks of a miner. */
const CHECK_EPOCHS = 4;
const ONE_PROOF = { what: 'one proof', gas: limits.postGas };

type Fault = Omit<Facts<'sender-refused'>, 'miner' | 'sender'> & { readonly nonce?: number };

interface Account {
	readonly address: string;
	readonly balance: bigint;
	readonly nonce: number;
}

export class CallerFunds {
	readonly #sources: CallerSources;
	readonly #checked = new Map<ActorId, { readonly epoch: number; readonly facts: Facts<'sender-refused'> | null }>();

	constructor(sources: CallerSources) {
		this.#sources = sources;
	}

	/** Call this at every head. A failed read keeps the last result. */
	async update(views: readonly ChainView[], at: TipSetKey): Promise<void> {
		for (const miner of this.#checked.keys())
			if (!views.some((view) => view.miner === miner)) this.#checked.delete(miner);
		// The miners are checked in the same epochs, so that one rise of the base fee is one event.
		const turnOf = (epoch: number): number => Math.floor(epoch / CHECK_EPOCHS);
		for (const view of views.filter(
			({ miner, epoch }) => turnOf(epoch) !== turnOf(this.#checked.get(miner)?.epoch ?? -1),
		)) {
			const facts = await this.#check(view, at).catch(expected);
			if (facts !== undefined && !isPosterError(facts)) this.#checked.set(view.miner, { epoch: view.epoch, facts });
		}
		const faults = this.#checked.values().flatMap(({ facts }) => (facts ? [facts] : []));
		// A low limit and low funds need different repairs, so one that follows the other is a new incident.
		const subjectOf = ({ miner, code }: Facts<'sender-refused'>): string =>
			code === 'wallet-fee-cap' ? `${miner} (fee limit)` : miner;
		this.#sources.alarms.replace('sender-refused', new Map(faults.map((facts) => [subjectOf(facts), facts])));
	}

	/** Undefined until the miner's state is known. */
	async #check(view: ChainView, at: TipSetKey): Promise<Facts<'sender-refused'> | null | undefined> {
		const { chain, health, members, values } = this.#sources;
		const info = health.state(view.miner)?.info;
		if (info === undefined) return undefined;
		const caller = callerOf(offersFor(members.list(), view.miner), view.miner);
		const setup = caller === CALLERS.lotus ? lotusSetupOf(values, view.miner) : undefined;
		const maxFee = setup?.maxFee ? BigInt(setup.maxFee) : DEFAULT_MAX_FEE;
		const ids = await this.#addresses(info, setup, at);
		const read = async (address: string): Promise<Account> => ({ address, ...(await chain.actor(address, at)) });
		// The caller takes the first address that has the whole limit, or else the richest.
		const fundsOf = ({ balance }: Account): bigint => (balance < maxFee ? balance : maxFee);
		const accounts = (await Promise.all(ids.map(read))).sort((a, b) => Number(fundsOf(b) - fundsOf(a)));
		const keyless = await this.#keylessSender(view, at);
		const own = accounts.filter(({ address }) => address !== keyless || address === info.worker);
		const [payer = await read(info.worker)] = own;
		const fault =
			lowBalance(view, caller, payer, maxFee) ??
			lowLimit(view, caller, payer, maxFee) ??
			(caller === CALLERS.lotus ? wrongChoice(accounts[0] ?? payer, payer, maxFee) : null) ??
			belowLimit(caller, setup, payer, maxFee);
		// `lotus mpool replace` finds a message only by its key address.
		const key = fault?.step === 'replace' && { target: await chain.accountKey(payer.address, at) };
		return (
			fault && { ...fault, ...key, component: 'caller-sender', miner: minerAddress(view.miner), sender: payer.address }
		);
	}

	/** The owner does not count, because its key is usually kept offline. */
	async #addresses(
		{ worker, controlAddresses }: MinerInfo,
		setup: LotusSetup | undefined,
		at: TipSetKey,
	): Promise<string[]> {
		const lookUp = (address: string) => this.#sources.chain.lookupId(address, at).catch(expected);
		const reserved = await Promise.all((setup?.reserved ?? []).map(lookUp));
		const controls = controlAddresses.filter((id) => id !== worker && !reserved.includes(id));
		return controls.length > 0 && setup?.usesWorker === false ? controls : [...controls, worker];
	}

	/** The ID of the mesh's sender, unless the full node has its key. */
	async #keylessSender({ miner, sender: { address } }: ChainView, at: TipSetKey): Promise<string | undefined> {
		const { chain } = this.#sources;
		if (!hasSender({ miner, sender: address }) || (await chain.walletHas(address).catch(expected)) === true)
			return undefined;
		const id = await chain.lookupId(address, at).catch(expected);
		return isPosterError(id) ? undefined : id;
	}
}

/** A message that waits has the nonce of its sender's actor. */
function lowLimit(view: ChainView, { name, feeSetting }: Caller, payer: Account, maxFee: bigint): Fault | null {
	const capped = findShortfall(ONE_PROOF, view, { address: payer.address, maxFee });
	if (capped === null) return null;
	const needed = parseFil(capped.neededFil);
	return {
		code: capped.code,
		reason: `${name} cannot land a proof, unless its limit was raised. ${capped.reason}`,
		advice: `Raise ${feeSetting} to allow ${capped.neededFil} FIL, keep more than that on ${payer.address}, and restart ${name}. A proof that it has already sent keeps its low cap, so replace that too.`,
		step: 'replace',
		nonce: payer.nonce,
		amountFil: filText(payer.balance < needed ? payer.balance : needed),
	};
}

function lowBalance(view: ChainView, { name }: Caller, payer: Account, maxFee: bigint): Fault | null {
	const poor = findShortfall(ONE_PROOF, view, { address: payer.address, actor: payer });
	if (poor === null) return null;
	const reason = `${name} cannot pay from the worker or any control address that it uses for proofs. ${poor.reason}`;
	const needed = parseFil(poor.neededFil);
	return { code: poor.code, reason, ...funding(payer, needed > maxFee ? needed : maxFee) };
}

/** With a maximized fee cap, the mpool refuses a sender that lacks the whole limit (`CapGasFee` in Lotus). */
function belowLimit(caller: Caller, setup: LotusSetup | undefined, payer: Account, maxFee: bigint): Fault | null {
	const { name, feeSetting, maximizeSetting } = caller;
	if (maximizeSetting === undefined || setup?.maximizesCap === false || payer.balance >= maxFee) return null;
	const need = `${name} needs the whole ${feeSetting} of ${filText(maxFee)} FIL on one address, because ${maximizeSetting} is set. Its richest address ${payer.address} has ${filText(payer.balance)} FIL.`;
	if (setup?.maximizesCap) return { reason: need, ...funding(payer, maxFee) };
	const reason = `The mesh cannot read the config of ${name}. With its defaults, ${need}`;
	return { reason, severity: 'warning', ...funding(payer, maxFee) };
}

/** Twice the limit leaves the whole limit after the next proofs are paid. */
function funding({ address }: Account, maxFee: bigint): Omit<Fault, 'reason'> {
	const amountFil = filText(2n * maxFee);
	return { advice: `Fund ${address} with ${amountFil} FIL.`, step: 'send', target: address, amountFil };
}

/** If no address has the whole fee limit, Lotus takes the richest one without looking for its key. */
function wrongChoice(richest: Account, payer: Account, maxFee: bigint): Fault | null {
	if (richest.balance <= payer.balance || richest.balance >= maxFee) return null;
	return {
		reason: `No address has lotus-miner's fee limit of ${filText(maxFee)} FIL, so it will choose the richest. That is the mesh's sender ${richest.address}, whose key it lacks.`,
		...funding(payer, maxFee),
	};
}
