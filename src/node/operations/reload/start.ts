/** Serves `reload` and `config show`, answers SIGHUP, and applies the log level. */
import type { NodeLog } from '../../../io/observe/log.ts';
import { loadWithOrigins } from '../../base/config/config.ts';
import type { ConfigSource } from '../../base/config/reload/start-options.ts';
import { serve } from '../../base/control/routes.ts';
import type { ControlServer } from '../../base/control/server.ts';
import type { Needs } from '../../base/node-base.ts';
import { Reloader } from './reloader.ts';

type ReloadParts = Needs<'home' | 'settings' | 'clock' | 'core' | 'alarms' | 'tasks' | 'control'> & {
	readonly log: NodeLog;
	readonly workers: { readonly local?: { readonly listed: readonly string[] } | undefined };
};

/**
 * A feature names the options that it can change without a restart in `settings.follow`. Call this after every feature
 * has done so. Without `source`, the home's config file is read.
 */
export function startReload(node: ReloadParts, source: ConfigSource | undefined): Reloader {
	const { settings, log, core, tasks, control } = node;
	const file = node.home.paths.config;
	const listedPaths = (): readonly string[] => node.workers.local?.listed ?? [];
	const ports = { ...node, log: log.unfiltered, name: () => core.nameOf(core.self), listedPaths };
	const reloader = new Reloader(ports, source ?? { file, origins: [], load: () => loadWithOrigins(file) });
	settings.follow(['log_level'], (next) => () => log.setLevel(next.logLevel));
	// The options of a shared file are compared one by one.
	settings.follow(['extends']);
	reloadRoutes(control, reloader);
	source?.onHangup(() => {
		if (tasks.signal.aborted) log.unfiltered.info({}, 'ignoring SIGHUP during the shutdown');
		// The reloader logs a failure and raises its alarm.
		else reloader.reload('SIGHUP').catch(() => undefined);
	});
	return reloader;
}

export function reloadRoutes(control: ControlServer, reloader: Reloader) {
	return serve(control, {
		'GET /config': () => reloader.settings(),
		'GET /reload': () => reloader.preview(),
		'POST /reload': () => reloader.reload('command'),
	});
}
