/** Reads a config, and finds the worker and the parameter files that it needs. */

export {
	type Config,
	checkNetwork,
	configuredRoles,
	defaultParams,
	isUrl,
	type LoadedConfig,
	loadConfig,
	loadWithOrigins,
	MESH_SOURCE,
	parseConfig,
} from '../base/config/config.ts';
export { gpuSlots } from '../base/config/gpus.ts';
export { readLayer, withBases } from '../base/config/layers.ts';
export { compact, isTable, type Table } from '../base/config/normalize.ts';
export {
	flagOf,
	type Origin,
	optionsOf,
	overridesOf,
	overrideText,
	variableReferences,
} from '../base/config/origins.ts';
export { Redaction } from '../base/config/redaction.ts';
export { PATH_KEYS } from '../base/config/reloadable.ts';
export { grantedPeers, notGranted, ownRoles, requiredRoles, takesRequests } from '../base/config/roles.ts';
export { listSettings, type Setting, type SettingsReport } from '../base/config/settings.ts';
export type { ConfigSource, RunningNode, StartOptions } from '../base/config/start-options.ts';
export { optionLine } from '../base/config/template.ts';
export { addressFile, readAddresses } from '../base/home/address-file.ts';
export { missingParameters, wantedParameters } from '../proving/params/required.ts';
export { CARDS_FILE } from '../proving/workers/card-numbers.ts';
export { BUILD_MESSAGE, gpuCommand, nativeCommand, verifies } from '../proving/workers/native-command.ts';
export { flagLayer, type MachineFlags, walletNotes } from '../setup/discovery/machine-flags.ts';
export { saveConfig } from '../setup/discovery/save-config.ts';
