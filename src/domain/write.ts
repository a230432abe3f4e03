/** One change to the node's key-value store. The core produces writes and the store applies them. */
export type Write =
	| { readonly type: 'put'; readonly key: string; readonly value: Uint8Array }
	| { readonly type: 'del'; readonly key: string };
