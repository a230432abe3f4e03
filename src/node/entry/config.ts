/** Reads a config, and finds the worker and the parameter files that it needs. */

export {
	type Config,
	checkNetwork,
	configuredRoles,
	defaultParams,
	impliesWinning,
	isUrl,
	type LoadedConfig,
	loadConfig,
	loadWithOrigins,
	loadWrittenConfig,
	MESH_SOURCE,
	parseConfig,
} from '../base/config/config.ts';
export { readLayer, withBases } from '../base/config/load/layers.ts';
export { compact, isTable, type Table } from '../base/config/load/normalize.ts';
export {
	flagOf,
	type Origin,
	optionsOf,
	overridesOf,
	overrideText,
	variableReferences,
} from '../base/config/load/origins.ts';
export { PATH_KEYS } from '../base/config/reload/reloadable.ts';
export type { ConfigSource, RunningNode, StartOptions } from '../base/config/reload/start-options.ts';
export { gpuSlots } from '../base/config/resolve/gpus.ts';
export { grantedPeers, notGranted, ownRoles, requiredRoles, takesRequests } from '../base/config/resolve/roles.ts';
export { Redaction } from '../base/config/show/redaction.ts';
export { listSettings, type Setting, type SettingsReport } from '../base/config/show/settings.ts';
export { optionLine } from '../base/config/show/template.ts';
export { addressFile, readAddresses } from '../base/home/address-file.ts';
export { missingParameters, wantedParameters } from '../proving/params/required.ts';
export { CARDS_FILE } from '../proving/workers/card-numbers.ts';
export { BUILD_MESSAGE, gpuCommand, nativeCommand, verifies } from '../proving/workers/native-command.ts';
export { flagLayer, type MachineFlags, walletNotes } from '../setup/discovery/machine-flags.ts';
export { saveConfig } from '../setup/discovery/save-config.ts';
