/** The JSON-RPC API of a damocles-manager. */
import { MINER_API, type RpcApi } from '../../../miner-protocols/miner-api.ts';

export const MANAGER_API: RpcApi = {
	...MINER_API,
	namespace: 'Venus',
	wrongServerAdvice:
		'Check that this is a damocles-manager (usually port 1789) that runs with --poster --worker-prover.',
};
