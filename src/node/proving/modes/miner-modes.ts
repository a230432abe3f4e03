/**
 * The mode of each miner, which says how much the mesh does for it. In `watch` mode the mesh only observes, and in
 * `shadow` mode it also proves, but sends nothing. In `standby` mode it sends the proofs that the miner software has
 * not sent in time, and in `active` mode all of them.
 *
 * The operator sets a mode with a signed command that reaches every member. `MinerModes` keeps the latest ones, and
 * combines them with the roster, because a miner may lack the sender or the prover that its mode needs.
 */
import { z } from 'zod';
import { minerAddress } from '../../../codec/chain/address.ts';
import type { SoftwareView } from '../../../core/api.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { type MinerMode, type OldWindowPost, softwareMaySend } from '../../../domain/modes/mode.ts';
import type { Tool } from '../../../domain/program-kinds.ts';
import { hasSender, type Role, type Roster, type RosterMiner } from '../../../domain/roster.ts';
import { grantedPeers } from '../../base/config/resolve/roles.ts';
import type { OperatorCommands } from '../../base/messaging/operator-commands.ts';
import type { OperatorCommand } from '../../base/messaging/signed-commands.ts';

/** What a rescue has changed, so that it can be undone. `MinerMode` describes the fields. */
const rescue = {
	borrowed: z.string().optional(),
	ownSender: z.string().optional(),
	rescuedFrom: z.enum(['watch', 'shadow', 'standby']).optional(),
	earlierEpochs: z.int().positive().optional(),
};

/** The subject is the miner's address. */
export const MODE: OperatorCommand<MinerMode> = {
	name: 'mode',
	schema: z.union([
		z.object({ mode: z.enum(['watch', 'shadow', 'active']), ...rescue }),
		z.object({ mode: z.literal('standby'), beforeCloseEpochs: z.int().positive(), ...rescue }),
	]),
	durable: true,
};

/** A miner's mode as the control API reports it. */
export interface ModeRow extends Pick<MinerMode, 'borrowed' | 'ownSender' | 'rescuedFrom' | 'earlierEpochs'> {
	readonly miner: string;
	readonly mode: MinerMode['mode'];
	/** Set if the mode is shadow, but the mesh has no prover for the miner yet. Text for humans then says "watch". */
	readonly onlyWatched?: true;
	/** Set if the miner has neither a sender nor a setting. A sender would make it active. */
	readonly isUnset?: true;
	/** Null unless the mode is standby. */
	readonly beforeCloseEpochs: number | null;
	readonly sender: string | null;
	/** False while the node is learning the modes. It sends nothing meanwhile. */
	readonly known: boolean;
	/** Set by `GET /modes` if the roster has no chain node for the miner. */
	readonly lacksChainNode?: true;
	/** Set by `GET /modes` if the miner software has its WindowPoSt switched off. It names the setting and the fix. */
	readonly provingOff?: string;
	/** Set by `GET /modes` if any member knows the miner software. It is that software's tool for control addresses. */
	readonly tool?: Tool;
	/** `GET /modes` takes these two from the miner's verdict. */
	readonly senderRefused?: string | undefined;
	readonly needsRescue?: true;
	/** `GET /modes` names the fault while no prover works for the miner. */
	readonly proverFault?: string;
	/** Set by `GET /modes` while the miner software has an open skip of sectors that the mesh could read. */
	readonly hasSkipped?: true;
	/**
	 * Set if standby mode does not wait for the miner software, or would not if the miner were in that mode. The text
	 * completes a sentence that starts with "the mesh", and says why and until when.
	 */
	readonly sendsFirst?: string | undefined;
	/** In active mode, the take-over is finished once its state is `off`. */
	readonly oldWindowPost?: OldWindowPost;
	/** Set by `GET /modes` if the mesh has sent part of the open deadline, and so may have voided the software's batch. */
	readonly isPartlySent?: true;
}

export class MinerModes {
	/** What monitoring has found out about the software of each miner in standby mode or in a change-over. */
	readonly software = new Map<ActorId, SoftwareView>();
	/** It is asked anew each time, so that the first view after a change of mode already has the answer. */
	readonly oldWindowPost: (miner: ActorId) => OldWindowPost;
	readonly #settings = new Map<string, MinerMode>();
	readonly #listeners = new Set<() => void>();
	#isKnown = false;

	constructor(operator: Pick<OperatorCommands, 'handle' | 'known'>, oldWindowPost: MinerModes['oldWindowPost']) {
		this.oldWindowPost = oldWindowPost;
		const changed = (): void => {
			for (const listener of this.#listeners) listener();
		};
		operator.handle(MODE, (mode, miner) => {
			this.#settings.set(miner, mode);
			changed();
		});
		void operator.known.then(() => {
			this.#isKnown = true;
			changed();
		});
	}

	/** False until this node has learned the modes from its peers. `of` may be outdated until then. */
	get isKnown(): boolean {
		return this.#isKnown;
	}

	onChange(listener: () => void): void {
		this.#listeners.add(listener);
	}

	/**
	 * A miner without a setting is active. One without a sender cannot send, so it is in shadow mode unless it is set to
	 * watch. A borrowed key is reported only while it is the miner's sender in the roster.
	 */
	of(entry: RosterMiner): MinerMode {
		const stored: MinerMode = this.#settings.get(minerAddress(entry.miner)) ?? { mode: 'active' };
		const { borrowed, ownSender, ...setting } = stored;
		if (borrowed === entry.sender) return { ...setting, borrowed, ...(ownSender && { ownSender }) };
		return hasSender(entry) || setting.mode === 'watch' ? setting : { mode: 'shadow' };
	}

	isChangingOver(entry: RosterMiner): boolean {
		const setting = this.of(entry);
		return setting.mode === 'active' && softwareMaySend(setting.mode, this.oldWindowPost(entry.miner).state);
	}

	minersIn(mode: MinerMode['mode'], roster: Roster): readonly ActorId[] {
		return roster.miners.filter((entry) => this.#inEffect(entry, roster) === mode).map(({ miner }) => miner);
	}

	/**
	 * In shadow mode, storage nodes read sectors for a proof. That is wasted if the miner has no prover. So a miner with
	 * a chain node, but with neither a sender nor a prover, is only watched.
	 */
	#inEffect(entry: RosterMiner, { peers }: Roster): MinerMode['mode'] {
		const has = (role: Role): boolean => grantedPeers(peers, role, entry.miner).length > 0;
		return !hasSender(entry) && has('chain') && !has('prover') ? 'watch' : this.of(entry).mode;
	}

	rows(roster: Roster): readonly ModeRow[] {
		return roster.miners.map((entry) => this.row(entry, roster));
	}

	row(entry: RosterMiner, roster: Roster): ModeRow {
		const setting = this.of(entry);
		const sender = hasSender(entry) ? entry.sender : null;
		return {
			miner: minerAddress(entry.miner),
			beforeCloseEpochs: null,
			...setting,
			...(this.#inEffect(entry, roster) !== setting.mode && { onlyWatched: true }),
			...(sender === null && !this.#settings.has(minerAddress(entry.miner)) && { isUnset: true }),
			oldWindowPost: this.oldWindowPost(entry.miner),
			sender,
			known: this.#isKnown,
		};
	}
}
