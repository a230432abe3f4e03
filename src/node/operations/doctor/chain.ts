/**
 * The checks of `doctor` that need a full node. checks.ts runs them in this order:
 * - `fullNodes`: each one answers and is in sync.
 * - `tokens`: each token has the permission that this node needs.
 * - `miners`: each miner is on chain and has no fee debt.
 * - `senders`: this node can sign and pay for each miner's proofs.
 *
 * A finding names the alarm that a running node raises for the same fault, so that `doctor` and the alarms agree.
 */

import { minerAddress } from '../../../codec/chain/address.ts';
import { Bitfield } from '../../../domain/bitfield.ts';
import type { TipSet } from '../../../domain/chain/chain.ts';
import { filText } from '../../../domain/chain/fees.ts';
import { isPublicNetwork } from '../../../domain/chain/network.ts';
import { expected } from '../../../domain/errors.ts';
import { type ActorId, actorId, deadlineIndex } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Alarm } from '../../../domain/monitoring/alarms.ts';
import { adviceOf, type Setup } from '../../../domain/monitoring/setup.ts';
import { sectorSizeOf } from '../../../domain/proofs/parameters.ts';
import type { PoStProofType } from '../../../domain/proofs/proof.ts';
import { hasSender } from '../../../domain/roster.ts';
import { LotusChain, SOCKETS } from '../../../io/chain/lotus-chain.ts';
import type { Http } from '../../../ports/http.ts';
import { mapAtOnce } from '../../../ports/semaphore.ts';
import { duration } from '../../../text/format.ts';
import { configuredEpochMs } from '../../base/config/config.ts';
import { minerPower, signingPower } from '../../base/config/resolve/powers.ts';
import { servedMiners, walletsOf } from '../../base/config/served-miners.ts';
import { toolOf } from '../../monitoring/observations/members/setup.ts';
import type { MinerSummary } from '../../monitoring/observations/sectors/api.ts';
import { programWithTool } from '../../programs/index.ts';
import { type FullNodeAccess, LoanFile } from '../../proving/chain/loan-file.ts';
import { endpointOptions, type FullNodePorts } from '../../proving/chain/open-full-node.ts';
import { SenderCheck } from '../../proving/chain/sender-check.ts';
import { type SubmitterConfig, Wallets } from '../../proving/chain/wallets.ts';
import { feeDebtFacts } from '../recovery/fee-debt.ts';
import { type ExaminedNode, type Finding, type Findings, fail, failure, findingOf, ok, skip } from './finding.ts';

/** The miners that `doctor` reads from the full node at once. */
const DOCTOR_MINERS = 8;
const SYNC_FIX = "Resync the full node. If it is in sync, correct this machine's clock.";
/** The longest wait for a new head. */
const HEAD_WAIT_MS = 15_000;

/** Call `fullNodes` and `miners` first. The other methods use the full nodes that answered and the miners that were read. */
export class ChainChecks implements AsyncDisposable {
	/** The WindowPoSt type of each miner that `miners` found. */
	readonly #proofTypes = new Map<ActorId, PoStProofType>();
	readonly #node: ExaminedNode;
	readonly #served: ReturnType<typeof servedMiners>;
	readonly #ports: Omit<FullNodePorts, 'verifier'>;
	readonly #stack = new AsyncDisposableStack();
	readonly #reachable: { readonly chain: LotusChain; readonly head: TipSet; readonly access: FullNodeAccess }[] = [];
	#loan: LoanFile | undefined;

	constructor(node: ExaminedNode, ports: Omit<FullNodePorts, 'verifier'>) {
		this.#node = node;
		this.#served = servedMiners(node.roster, node.home.identity.id);
		this.#ports = ports;
	}

	/** The connections of the examined node. */
	get http(): Pick<Http, 'post'> {
		return this.#ports.http ?? SOCKETS;
	}

	get head(): TipSet | undefined {
		return this.#reachable[0]?.head;
	}

	/** The WindowPoSt type of each served miner, from the full node or else from what the mesh has `reported`. */
	neededTypes(reported: readonly Pick<MinerSummary, 'minerId' | 'proofType'>[]): Map<ActorId, PoStProofType> {
		const served = reported.filter(({ minerId }) => this.#served.some(({ miner }) => miner === minerId));
		return new Map([
			...served.map(({ minerId, proofType }) => [actorId(minerId), proofType] as const),
			...this.#proofTypes,
		]);
	}

	/** Each full node gets its own client, because failover would hide a broken one. */
	async *fullNodes(): Findings {
		const { config, roster, home } = this.#node;
		this.#loan = await LoanFile.open(home.paths.root);
		const reached = await Promise.all(
			this.#loan.accessOf(config).map(async (access) => {
				const { label } = access;
				try {
					const endpoints = [await endpointOptions(access)];
					const chain = new LotusChain(this.#ports, { endpoints, network: roster.network });
					this.#stack.defer(() => chain.close());
					await chain.admit();
					const head = await chain.head();
					const alarm = this.#alarmFor('chain-stalled', label);
					return { node: { chain, head, access }, finding: { ...(await this.#checkSync(chain, head, label)), alarm } };
				} catch (error) {
					return { finding: this.#failure(error, label, 'Start the full node, or correct its URL in [chain].') };
				}
			}),
		);
		this.#reachable.push(...reached.flatMap(({ node }) => node ?? []));
		yield* reached.map(({ finding }) => finding);
	}

	async *tokens(): Findings {
		// With several full nodes, each must have the senders' keys. With only one, `senders` already checks that.
		const senders = this.#reachable.length > 1 ? await this.#sendersInFullNode() : [];
		const checks = this.#reachable.flatMap(({ chain, access }) =>
			[...chain.checks(access.permission, senders).values()].map((check) => ({ ...access, chain, check })),
		);
		yield* await this.#mapLimited(checks, async ({ chain, label: url, permission, tokenFile, check }) => {
			try {
				await check();
				const granted = await chain.permissions();
				// This call sets `chain.program`, on which the advice depends.
				await chain.version();
				// A strong token endangers no proof, so it must not fail `doctor --strict`.
				const strongTokenNote = signingPower({ label: url, program: chain.program, granted, tokenFile }, permission);
				return ok(strongTokenNote ?? `${url} grants ${permission}`);
			} catch (error) {
				return this.#failure(error, url);
			}
		});
		const power = minerPower(this.#node.config);
		if (power !== undefined) yield ok(power);
	}

	async *miners(): Findings {
		const [first] = this.#reachable;
		if (first === undefined) return;
		yield* await this.#mapLimited(this.#served, async ({ miner: id }) => {
			const miner = minerAddress(id);
			try {
				const { windowPoStProofType } = await first.chain.minerInfo(id, first.head.key);
				this.#proofTypes.set(id, windowPoStProofType);
				const debt = feeDebtFacts(id, await first.chain.availableBalance(id, first.head.key));
				if (debt !== null) return findingOf({ code: 'fee-debt', subject: miner, facts: debt }, this.#setup);
				return { ...ok(`${miner} has ${sectorSizeOf(windowPoStProofType)} sectors and no fee debt`), miner };
			} catch (error) {
				const reason = `cannot read ${miner}: ${expected(error).message}`;
				const advice = 'Correct the miner with `poster-node roster miner`.';
				return findingOf({ code: 'miner-unread', subject: miner, facts: { reason, advice, miner } });
			}
		});
	}

	async *senders(): Findings {
		const { submitter } = this.#node.config;
		// While the mesh borrows a sender of the miner software, only some full nodes may be able to sign.
		const first = this.#reachable.find(({ access }) => access.permission === 'sign') ?? this.#reachable[0];
		if (submitter === undefined) return;
		if (first === undefined) return yield skip('needs a working full node');
		const { chain, head } = first;
		const wallet = await this.#openWallets(submitter, chain);
		const check = new SenderCheck(chain, () => submitter.maxFeeFil, wallet);
		const sending = this.#served.filter(
			(entry) => hasSender(entry) && this.#proofTypes.has(entry.miner) && walletsOf(submitter, entry.miner).length > 0,
		);
		yield* await this.#mapLimited(sending, async ({ miner: id, sender }) => {
			const miner = minerAddress(id);
			const query = { miner: id, sender, periodStart: head.height, at: head.key, baseFee: head.parentBaseFee };
			const { fault, balance } = await check.read(query);
			if (fault !== null) {
				const setup = { ...this.#setup, software: programWithTool(toolOf(this.#node.config, id)) };
				return findingOf({ code: 'sender-refused', subject: miner, facts: { ...fault, miner, sender } }, setup);
			}
			if (!wallet.signs(id))
				return { ...skip(`this node has no key for ${sender}, so others must send for ${miner}`), miner };
			return { ...ok(`${sender} can send for ${miner} and has ${filText(balance)} FIL`), miner };
		});
	}

	get #setup(): Setup {
		return { fullNode: this.#reachable[0]?.chain.program };
	}

	#failure(error: unknown, url: string, fix?: string): Finding {
		const { code, meta } = expected(error);
		const finding = failure(error, fix);
		if (code === 'chain-permission' || code === 'chain-token')
			return { ...finding, alarm: { code: 'chain-permission', subject: url } };
		const lacksMethods = meta['methods'] !== undefined;
		return { ...finding, alarm: this.#alarmFor(lacksMethods ? undefined : 'chain-lost', url) };
	}

	/**
	 * The alarm that a running node raises for the same fault. If the member has only this full node, a lost or stalled
	 * one raises `memberCode`, whose subject is the member. Any other fault raises `full-node-unusable` for the URL.
	 */
	#alarmFor(memberCode: 'chain-lost' | 'chain-stalled' | undefined, url: string): Pick<Alarm, 'code' | 'subject'> {
		const { config, home } = this.#node;
		return memberCode !== undefined && config.chain?.fallback.length === 0
			? { code: memberCode, subject: home.identity.id }
			: { code: 'full-node-unusable', subject: url };
	}

	/** Reads several miners at once, but leaves the full node room for a deadline's reads. */
	#mapLimited<Item, Result>(items: readonly Item[], read: (item: Item) => Promise<Result>): Promise<Result[]> {
		return mapAtOnce(items, DOCTOR_MINERS, read);
	}

	/** Undefined if the miner could not be read. */
	async liveSectors(miner: ActorId): Promise<{ readonly live: Bitfield; readonly due: Bitfield } | undefined> {
		const [first] = this.#reachable;
		if (first === undefined || !this.#proofTypes.has(miner)) return undefined;
		const { chain, head } = first;
		const indexes = [...(await chain.deadlines(miner, head.key)).keys()];
		const deadlines = await this.#mapLimited(indexes, (index) =>
			chain.partitions(miner, deadlineIndex(index), head.key),
		);
		const all = (set: 'live' | 'faulty' | 'recovering'): Bitfield =>
			deadlines.flat().reduce((sum, partition) => sum.union(partition[set]), Bitfield.empty);
		const live = all('live');
		return { live, due: live.subtract(all('faulty').subtract(all('recovering'))) };
	}

	[Symbol.asyncDispose](): Promise<void> {
		return this.#stack.disposeAsync();
	}

	/** Looks the keys up, so that the wallets know which miners they sign for. */
	async #openWallets(config: SubmitterConfig, chain: LotusChain): Promise<Wallets> {
		const { roster, home } = this.#node;
		const verifier = { verifySignature: () => Promise.reject(new Error('these wallets only look up keys')) };
		const wallet = await Wallets.open(config, roster, home.identity.id, { ...this.#ports, chain, verifier });
		await this.#mapLimited(wallet.miners(), (miner) => wallet.checkKey(miner).catch(expected));
		return wallet;
	}

	/** The senders whose key one full node has, or should have. The sender check reports an unusable key file. */
	async #sendersInFullNode(): Promise<readonly string[]> {
		const { submitter } = this.#node.config;
		const senders = new Set<string>();
		for (const { chain } of this.#reachable) {
			const wallet = submitter && (await this.#openWallets(submitter, chain).catch(expected));
			if (wallet instanceof Wallets) for (const sender of wallet.sendersInFullNode()) senders.add(sender);
		}
		return [...senders].filter((sender) => this.#loan?.lendersOf(sender) === undefined);
	}

	/** Block timestamps follow the wall clock only on public networks. Elsewhere the head must be seen to advance. */
	async #checkSync(chain: LotusChain, head: TipSet, label: string): Promise<Finding> {
		const { clock } = this.#ports;
		const { config, roster } = this.#node;
		const epochMs = configuredEpochMs(config, roster.network) ?? (await chain.version()).blockDelaySeconds * 1000;
		const stallMs = limits.chainStallEpochs * epochMs;
		const synced = ok(`${label} follows ${roster.network} at epoch ${head.height}`);
		if (isPublicNetwork(roster.network)) {
			const ageMs = clock.wallMs() - head.timestamp * 1000;
			if (ageMs < stallMs) return synced;
			// This call sets `chain.program`, on which the advice depends.
			await chain.version();
			const fix = adviceOf({ advice: SYNC_FIX, step: 'sync' }, { fullNode: chain.program });
			return fail(`the head of ${label} is ${duration(ageMs)} old`, fix);
		}
		// A running node has an alarm for a stalled head.
		if (stallMs > HEAD_WAIT_MS || !this.#node.isStopped) return ok(`${label} answers at epoch ${head.height}`);
		for (let epochs = 0; epochs < limits.chainStallEpochs; epochs++) {
			await clock.sleep(epochMs);
			if ((await chain.head()).height > head.height) return synced;
		}
		return fail(`the head of ${label} is stalled at epoch ${head.height}`, 'Resync the full node.');
	}
}
