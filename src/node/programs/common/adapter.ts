/** How a node runs the adapter through which a program requests its proofs. */

import type { CallerTimes } from '../../../domain/limits/requests.ts';
import type { PoStProofType } from '../../../domain/proofs/proof.ts';
import type { AdapterList } from '../../../miner-protocols/adapter-list.ts';
import type { AdapterPorts } from '../../../miner-protocols/ports.ts';
import type { CheckVanilla } from '../../../miner-protocols/storage/remote-reader.ts';
import type { Config } from '../../base/config/config.ts';
import type { Needs } from '../../base/node-base.ts';

export interface ProgramAdapter {
	isEnabled(config: Config): boolean;
	/** Starts what the config enables. `node.stack` stops it. */
	open(node: AdapterNode, ports: AdapterPorts): Promise<void> | void;
	/** Adds the control routes of an adapter that runs as a child process of the program. */
	addRoutes?(node: Needs<'clock' | 'tasks' | 'control'>, adapters: AdapterList): void;
	readonly times: CallerTimes;
}

/** The `http` port cannot provide a gRPC server. */
export type ServeGrpc = (
	ports: AdapterPorts & { readonly onRequest: () => void },
	options: { readonly listen: string },
) => Promise<AsyncDisposable>;

export interface AdapterNode extends Needs<'settings' | 'tasks' | 'values'> {
	readonly config: Config;
	/** This member's name, under which the program lists it. */
	readonly name: string;
	readonly stack: AsyncDisposableStack;
	/** Undefined without [winning]. */
	readonly winningTypes: Readonly<Record<'provable' | 'verifiable', readonly PoStProofType[]>> | undefined;
	/** Replaces the real gRPC server, for a node without sockets. */
	readonly serveGrpc?: ServeGrpc | undefined;
	/** Opens a check of the vanilla proofs that the program supplies. `folder` names its place in the home. */
	openCheck(folder: string): Promise<CheckVanilla>;
}
