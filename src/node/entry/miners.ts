/** Imports miners and creates their senders. */

export { keyFileOf } from '../../io/chain/wallets/key-file-wallet.ts';
export { toolOf } from '../monitoring/observations/members/setup.ts';
export type { Call } from '../programs/common/connect.ts';
export { fullNodesOf } from '../proving/chain/chain-settings.ts';
export { checkImport, readImport } from '../setup/discovery/import.ts';
export { connectFullNode } from '../setup/discovery/probes.ts';
export { addressIn, createKeyFile } from '../setup/senders/key-files.ts';
export { firstFundsFil, type OwnerSteps, ownerSteps } from '../setup/senders/owner-steps.ts';
export { addWallet, keyFolders } from '../setup/senders/submitter-config.ts';
