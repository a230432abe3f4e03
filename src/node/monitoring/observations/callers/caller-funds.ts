/** Checks that a caller can pay for its next proof. */
import { minerAddress } from '../../../../codec/chain/address.ts';
import type { ChainView } from '../../../../core/api.ts';
import type { Facts } from '../../../../domain/alarms.ts';
import type { TipSetKey } from '../../../../domain/chain.ts';
import { expected, isPosterError } from '../../../../domain/errors.ts';
import type { ActorId } from '../../../../domain/ids.ts';
import { AccountReader } from './accounts.ts';
import type { CallerSources } from './caller-watch.ts';
import { callerOf } from './callers.ts';
import { setupsIn } from './programs/setup.ts';

/** The epochs between two checks of a miner. */
const CHECK_EPOCHS = 4;

export class CallerFunds {
	readonly #sources: CallerSources;
	readonly #accounts: AccountReader;
	readonly #checked = new Map<ActorId, { readonly epoch: number; readonly facts: Facts<'sender-refused'> | null }>();

	constructor(sources: CallerSources) {
		this.#sources = sources;
		this.#accounts = new AccountReader(sources.chain, sources.values);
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
		const { health, members, values } = this.#sources;
		const state = health.state(view.miner);
		if (state === undefined) return undefined;
		const { program, setup } = callerOf(members.list(), setupsIn(values), view.miner);
		const [accounts, reserved, senders] = await Promise.all([
			this.#accounts.read(view, state.info, at),
			this.#accounts.ids(setup.reserved, at),
			setup.senders && this.#accounts.ids(setup.senders, at),
		]);
		const fault = program.paymentFault({
			...accounts,
			setup: { ...setup, reserved, ...(senders && { senders }) },
			prices: view,
			partitions: Math.max(
				1,
				...state.deadlines.map(({ partitions }) => partitions.filter(({ live }) => live.size > 0).length),
			),
		});
		return fault && { ...fault, component: 'caller-sender', miner: minerAddress(view.miner) };
	}
}
