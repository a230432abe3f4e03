/** Lists the effective settings with their sources, without secrets. */

import { filText } from '../../../../domain/chain/fees.ts';
import { attoFil } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import { binaryVariable } from '../../../../io/native/build/build.ts';
import type { Config, LoadedConfig } from '../config.ts';
import { isTable } from '../load/normalize.ts';
import { type Origin, optionsOf, tomlKey } from '../load/origins.ts';
import { fromEnv } from '../values/environment.ts';
import { Redaction } from './redaction.ts';

export interface Setting extends Pick<Origin, 'key' | 'overrides'> {
	readonly value: unknown;
	readonly source: Origin['source'] | 'default';
	readonly origin: string | null;
}

/** The response of `GET /config`. */
export interface SettingsReport {
	readonly file: string;
	readonly settings: readonly Setting[];
}

/** Omits the options that have no value. `redaction` learns the secrets of the config. */
export function listSettings({ config, origins }: LoadedConfig, redaction = new Redaction()): Setting[] {
	// The schema leaves this default out, because setting the option also ends the grace for a restart.
	const alerts = { ...config.alerts, memberDownMs: config.alerts.memberDownMs ?? limits.memberDownMs };
	const settings = [...optionsOf({ ...config, alerts })].map(([name, value]): Setting => {
		const key = tomlKey(name);
		const { source = 'default', origin = null, overrides = null } = origins.find((one) => one.key === key) ?? {};
		const option = name.split('.').at(-1) ?? name;
		const shown = asWritten(redaction.option(option, value), option);
		return { key, value: shown, source, origin, overrides };
	});
	return [...settings, ...workerVariables(config)];
}

/** These variables are part of the installation, and apply only if the config names no worker. */
function workerVariables({ native }: Config): Setting[] {
	const workers = [
		['native.worker', native.worker, binaryVariable(undefined)],
		['native.gpu_worker', native.gpuWorker, binaryVariable(native.gpuBackend)],
	] as const;
	return workers.flatMap(([key, configured, origin]) => {
		const path = configured === undefined ? fromEnv(process.env, origin, String) : undefined;
		return path === undefined ? [] : { key, value: [path], source: 'variable', origin, overrides: null };
	});
}

/** Restores the spelling of config.toml. The only `bigint` is an amount of FIL. */
function asWritten(value: unknown, option = ''): unknown {
	if (option === 'env') return value;
	if (typeof value === 'bigint') return `${filText(attoFil(value))} FIL`;
	if (Array.isArray(value)) return value.map((item) => asWritten(item));
	if (!isTable(value)) return value;
	return Object.fromEntries(Object.entries(value).map(([key, item]) => [tomlKey(key), asWritten(item, key)]));
}
