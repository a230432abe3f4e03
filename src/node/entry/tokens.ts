/** Finds and weakens the tokens of full nodes. */

export type { WalletRow } from '../setup/borrow/start.ts';
export {
	type FoundToken,
	findTokens,
	fullNodesFor,
	type GivenToken,
	readGivenToken,
	weakenAt,
	weakenGivenToken,
} from '../setup/tokens/local-tokens.ts';
export { claimedPermissions } from '../setup/tokens/mint.ts';
export { withWeakTokens } from '../setup/tokens/weak-draft.ts';
export { addWriteTokens } from '../setup/tokens/write-tokens.ts';
