import type { NodeId } from '../../domain/ids.ts';
import type { MembershipState } from '../membership/index.ts';
import { type Runtime, SortedMap, type StatementOf } from '../runtime/index.ts';

/** One author's statements by key. */
export type Extensions = SortedMap<string, StatementOf<'ext'>>;

export interface ExtensionsState {
	readonly extensions: SortedMap<NodeId, Extensions>;
}

/** Everything that this module can see. */
type ExtensionsContext = Runtime & Pick<MembershipState, 'identity' | 'roster' | 'peers'> & ExtensionsState;

/** The part of the context that one function needs. */
export type Uses<K extends keyof ExtensionsContext> = Runtime & Pick<ExtensionsContext, K>;

export function createExtensionsState(): ExtensionsState {
	return { extensions: new SortedMap() };
}
