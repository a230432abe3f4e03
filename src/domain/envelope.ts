/** The envelope of a gossiped statement identifies its author and orders the author's statements. */
import type { Announcement, Tombstone } from './announcement.ts';
import type { Epoch, NodeId } from './ids.ts';
import type { NodeRecord } from './record.ts';
import type { Holdings, Refusal, Result } from './result.ts';
import type { Submission } from './submission.ts';

/** The index is the wire code. Released nodes reject unknown kinds, so add new statements as an `Extension`. */
export const BODY_KINDS = ['ann', 'rec', 'res', 'sub', 'tomb', 'ref', 'hold', 'ext'] as const;
export type BodyKind = (typeof BODY_KINDS)[number];

export type EnvelopeBody =
	| { readonly kind: 'ann'; readonly body: Announcement }
	| { readonly kind: 'rec'; readonly body: NodeRecord }
	| { readonly kind: 'res'; readonly body: Result }
	| { readonly kind: 'sub'; readonly body: Submission }
	| { readonly kind: 'tomb'; readonly body: Tombstone }
	| { readonly kind: 'ref'; readonly body: Refusal }
	| { readonly kind: 'hold'; readonly body: Holdings }
	| { readonly kind: 'ext'; readonly body: Extension };

/**
 * EXT carries every statement type added after release 0.1. It travels on a topic and on sync protocols that 0.1 nodes
 * do not use. All later nodes store and relay it, whether or not they know its type.
 */
export interface Extension {
	/** `type/subject`. A newer statement with the same author and key replaces the older one. */
	readonly key: string;
	/** Every node deletes the statement at this epoch. */
	readonly expires: Epoch;
	readonly data: Uint8Array;
}

export interface EnvelopeHead {
	readonly network: string;
	readonly from: NodeId;
	/** u32, one higher at each start of the node. */
	readonly incarnation: number;
	/** u53, strictly rising within an incarnation. */
	readonly sequence: number;
	/** The author's current epoch, or -1 if unknown. */
	readonly epoch: Epoch;
}

export type Envelope = EnvelopeHead & EnvelopeBody;

/**
 * A statement and its signed bytes. `raw` is null for local statements: signing is deterministic, so the node can
 * reproduce the bytes when it sends them.
 */
export interface Statement<E extends Envelope = Envelope> {
	readonly envelope: E;
	readonly raw: Uint8Array | null;
}
