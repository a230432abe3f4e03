/** The JSON-RPC API that lotus-miner and Curio both serve. An address in `storage.proxy` can belong to either. */

export interface RpcApi {
	/** The prefix of every method's name. */
	readonly namespace: string;
	/** What to do if the server lacks a method, or answers in another format. */
	readonly wrongServerAdvice: string;
	/** What to do if the server refuses the token. */
	readonly tokenAdvice: string;
}

export const MINER_API: RpcApi = {
	namespace: 'Filecoin',
	wrongServerAdvice: "Check that this is the miner's API (MINER_API_INFO, usually port 2345) and not the full node's.",
	tokenAdvice:
		'Replace the token that this node has for that address with the output of `lotus-miner auth api-info --perm admin`, or for Curio see docs/setup.md#tokens. Then run `poster-node reload`. A token in an environment variable needs a restart.',
};
