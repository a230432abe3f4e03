/**
 * The interface behind which each folder of src/node/programs describes its program, so that shared code need not
 * know which one it meets. In the comments below, "it" is that program.
 *
 * A "record" is an entry of [[miner_software]], or one that other sections of the config imply. A "store" is a storage
 * path, known by the id in its sectorstore.json.
 */

import type { Prices } from '../../../domain/chain/fees.ts';
import type { ActorId } from '../../../domain/ids.ts';
import type { Diagnosis } from '../../../domain/monitoring/alarms.ts';
import type { PathList, SoftwareTexts } from '../../../domain/monitoring/setup.ts';
import type { Challenge } from '../../../domain/work.ts';
import type { Trait } from '../../../ports/machine.ts';
import type { SharedValues } from '../../base/messaging/shared-values.ts';
import type { ProgramAdapter } from './adapter.ts';
import type { Discovery } from './discovery.ts';
import type { AskMachine, ProbeApi, Problem } from './probe-api.ts';
import type { ProgramSetup, SetupPorts } from './setup.ts';
import type { WorkerSupport } from './workers.ts';

export interface Program {
	readonly name: string;

	// When it works.
	/** One process proves several miners, so they stop together. */
	readonly servesMany: boolean;
	/** By default it reads the sectors this many epochs after the challenge, and skips those that fail. */
	readonly startEpochs: number;
	/**
	 * Its first request to the adapter is overdue this many epochs after the deadline opens. By then it has had at least
	 * 20 epochs to read its sectors.
	 */
	readonly askEpochs: number;
	/** After a restart it proves the open deadline again, even if those proofs have landed. */
	readonly forgetsProofs: boolean;
	/** The steps that it abandons within seconds if they fail: the call of the adapter, the proof, and the message. */
	readonly givesUpOn: readonly ('call' | 'proof' | 'send')[];

	// Which machines it needs.
	/**
	 * Reads the ids of the stores that one of its machines serves to the others, or null if that machine does not tell.
	 * Absent if it has no such machines.
	 */
	readonly readStores?: AskMachine<string[] | null>;
	/** Asks one machine for the `host:port` of all in its cluster. Undefined if it does not tell. */
	readonly listMachines?: AskMachine<string[] | undefined>;
	/** Why it cannot make this kind of proof without the mesh, if that is for lack of a worker. */
	missingWorker?(setup: ProgramSetup, kind: 'window' | 'winning'): Problem | undefined;
	/**
	 * One sentence for each kind of worker that it needs and that the mesh cannot see. `hasSectorsElsewhere` is true if a
	 * member other than the one that probes it has sectors.
	 */
	unwatchedWorkers?(setup: ProgramSetup, hasSectorsElsewhere: boolean): string[];
	readonly workers?: WorkerSupport;
	/** Completes the advice "start it …", for a machine that should serve its stores but make no WindowPoSt. */
	readonly withoutProving?: string;

	// How it uses the mesh.
	/** It calls one configured address and keeps no session, so only a request shows which adapter it uses. */
	readonly callsOneAddress: boolean;
	/** It chooses among registered workers and its own prover. The adapter registers only the provers that it reaches. */
	readonly choosesWorker: boolean;
	/** When it gives the mesh the vanilla proofs that it reads from its own disks. */
	readonly suppliesVanilla: 'always' | 'on-demand' | 'never';

	// How it sends and pays.
	/** By default it sends up to this many consecutive partitions in one message. */
	readonly partitionsPerMessage: number;
	/** Its messages are signed by another service, so the wallet of its full node needs no key. */
	readonly hasOwnSigner?: boolean;
	/** Why its next proof would not land if it were sent now, or null if it would. */
	paymentFault(payment: Payment): PaymentFault | null;
	/** The setting that limits the fee of a proof. */
	readonly feeSetting: string;

	// What repairs it.
	/** What switches its proving off, and how to undo that. Absent if the mesh cannot read it. */
	readonly off?: Pick<Diagnosis, 'reason' | 'advice'>;
	/** The edit of [[miner_software]] that lets the mesh read its settings. */
	readonly settingsAdvice?: string;
	/** What to do if it requests no proof. */
	noRequestAdvice(miner: string): string;
	/** What to do if it has a proof and does not send it. */
	readonly noMessageAdvice: string;
	/** How to raise the fee of a waiting message, if the full node cannot. */
	readonly replaceAdvice?: string;
	/** What makes it find the sectors that were moved between its stores. Absent if the mesh cannot read its index. */
	readonly redeclaring?: string;
	/** The sector files that it ignores although the mesh reads them; see ignored-sectors.ts. */
	readonly ignores?: { readonly trait: Trait } & Pick<Diagnosis, 'reason' | 'advice'>;
	/** What makes it request these partitions again. */
	requestAgain?(challenge: Challenge, partitions: readonly number[]): string;
	/** What makes it send their finished proofs again. Absent if it keeps trying. */
	sendAgain?(challenge: Challenge, partitions: readonly number[]): string;
	/** What makes it declare these sectors recovered, after its own attempt and before the cutoff. */
	recoverAdvice?(recovery: Recovery): string;
}

/** The faulty sectors of a coming deadline that can be proven again. */
export interface Recovery {
	readonly miner: ActorId;
	/** The start of the proving period in which the deadline opens next. */
	readonly periodStart: number;
	readonly deadline: number;
	/** Null if they are too many to list. */
	readonly sectors: readonly number[] | null;
}

/** A program that a record can name. */
export interface KnownProgram extends Program, SoftwareTexts {
	readonly discovery: Discovery;
	readonly adapter: ProgramAdapter;
	readonly probe: ProbeApi;
	/** How to switch its WindowPoSt off, which finishes a take-over. */
	readonly takeOverAdvice: string;
	/** The `api` line of an example for [[miner_software]]. */
	readonly exampleApi: string;
	/** The option of [storage] whose use shows that this program proves the node's miners. */
	readonly ownPathList?: PathList;
	/** It uses the first of its full nodes that answers, even if that one has stalled. */
	readonly usesFirstFullNode?: boolean;
	/** Starts to publish its `ProgramSetup` for each miner of this node's records. */
	shareSetups(node: SetupPorts): void;
	/** The storage paths that the members have read from it. */
	storagePaths?(values: Pick<SharedValues, 'list'>, miner: ActorId): readonly string[];
	/** What a new sender of the mesh must hold, if that is more than usual. */
	readonly firstFundsFil?: number;
	/** What it needs before the owner adds these senders. */
	senderSteps?(senders: readonly NewSender[]): SenderStep[];
	/** Its files that a service with its own user must not read, whatever their permissions. */
	secretFiles?(repos: readonly string[]): string[];
}

export interface Account {
	/** The ID address. */
	readonly address: string;
	/** The key address, which `mpool replace` and sophon-messager need. The ID address if it has none. */
	readonly key: string;
	readonly balance: bigint;
	readonly nonce: number;
	/** Whether the program can sign for it, as far as the mesh can tell. */
	readonly hasKey: boolean;
}

/** The accounts that the miner actor accepts proofs from. */
export interface Accounts {
	readonly owner: Account;
	readonly worker: Account;
	/** Without the owner and the worker. */
	readonly controls: readonly Account[];
}

export interface Payment extends Accounts {
	/** The addresses in it have been resolved to ID addresses. */
	readonly setup: ProgramSetup;
	readonly prices: Prices;
	/** The number of partitions in the miner's largest deadline. */
	readonly partitions: number;
}

export interface PaymentFault extends Diagnosis {
	readonly sender: string;
	/** Set for a shortfall that any program would meet. */
	readonly code?: 'wallet-fee-cap' | 'not-enough-funds' | 'wallet-no-key';
	/** Set if the fault depends on timing, or on a setting that the mesh cannot read. */
	readonly severity?: 'warning';
	/** The nonce of a message that must be replaced. */
	readonly nonce?: number;
}

export interface SenderStep {
	readonly title: string;
	/** Each is typed exactly as it is printed. */
	readonly lines: readonly string[];
}

export interface NewSender {
	readonly sender: string;
	readonly keyFile: string | null;
}
