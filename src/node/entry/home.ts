/** The files of a home, and the parsers of flags. Every command loads this, so it must stay small. */

export { MESH_SOURCE, parseParameterSource, parseWallet } from '../base/config/schema/fields.ts';
export { chooseMiner, servedMinerIds, servedMiners, walletsOf } from '../base/config/served-miners.ts';
export { parsePath } from '../base/config/values/paths.ts';
export { namedPeer, parseListenAddress, parsePeerAddress } from '../base/config/values/peer-address.ts';
export { ControlErrorBody, ControlFile } from '../base/control/bodies.ts';
export {
	fileError,
	makeFolder,
	makeWritableFolder,
	readSecretFile,
	readSmallFile,
	unlessMissing,
	writeFileAtomic,
} from '../base/home/files.ts';
export {
	createHome,
	emptyHomeAdvice,
	type Home,
	type HomePaths,
	homePaths,
	isHome,
	openHome,
	pendingIdentity,
	readKey,
	requireNewHome,
} from '../base/home/home.ts';
export {
	defaultHome,
	forOperator,
	hasOwnUser,
	homeFlag,
	isSeparated,
	isWithin,
	markSeparated,
	personalHome,
	SERVICE_HOME,
	SERVICE_USER,
	serviceUid,
	startCommandFor,
} from '../base/home/location.ts';
export { lockHolder, lockHome, markStopping, stoppingHolder, takeLock } from '../base/home/lock.ts';
export { isCurrentKey, readKeyring, saveMeshKey } from '../base/home/mesh-key.ts';
export { programVersion } from '../base/runtime/version.ts';
export { parseMinerList } from '../setup/discovery/miner-list.ts';
