/** What `service` tells the operator besides the unit. */
import { type Config, missingParameters, verifies } from '../../node/entry/config.ts';
import { homeFlag } from '../../node/entry/home.ts';
import { shellCommand } from '../../text/shell.ts';
import type { ServedNode } from './access.ts';
import type { createFolders } from './install.ts';
import { type InstalledUnit, SUDO_PROGRAM } from './installed.ts';
import type { UnitPlan } from './unit.ts';

/** Whether the node runs, and who started it. */
export type NodeState = 'stopped' | 'service' | 'terminal';

export function startCommands({ name, home }: UnitPlan, state: NodeState, before: InstalledUnit | undefined): string[] {
	if (state === 'service') {
		return [...(before?.isEnabled ? [] : [`sudo systemctl enable ${name}`]), `sudo systemctl restart ${name}`];
	}
	const stop = shellCommand(['sudo', ...SUDO_PROGRAM, 'stop', '--drain', '--home', home]);
	return [...(state === 'terminal' ? [stop] : []), `sudo systemctl enable --now ${name}`];
}

export function folderNotes(
	{ config, configFile, home, owner }: ServedNode,
	{ created, missing, readOnly }: Awaited<ReturnType<typeof createFolders>>,
): string[] {
	const problems = readOnly.flatMap((path) => {
		const problem = `${owner.name} cannot write to ${path}.`;
		if (path !== config.proofs.params) return `${problem} Check its owner and mount.`;
		// This directory usually belongs to the miner software, and already has the files.
		if (missingParameters(config).length === 0) return [];
		return `${problem} Add the missing parameters with \`sudo poster-node params fetch${homeFlag(home)}\`, or set proofs.params in ${configFile} to a new directory.`;
	});
	const requests = missing.map((path) => {
		const create = shellCommand(['sudo', 'install', '-d', '-o', owner.name, path]);
		return `The config names ${path}, which ${owner.name} cannot create. If you chose that path, run \`${create}\`, and repeat the command.`;
	});
	return [...created.map((path) => `Created ${path}.`), ...requests, ...problems];
}

/** Names only, because a value can be a secret. */
export function flagNotes(installed: InstalledUnit | undefined): string[] {
	const flags = installed?.words('ExecStart').flatMap((word) => /^--(?!home|config)[\w-]+/.exec(word)?.[0] ?? []) ?? [];
	if (flags.length === 0) return [];
	return [
		`The new unit does not pass ${[...new Set(flags)].join(', ')}. Before you restart, check that the config has these values.`,
	];
}

export function workerNotes(config: Config, { user, home }: UnitPlan, env: NodeJS.ProcessEnv): string[] {
	if (!verifies(config) || config.native.worker !== undefined || env['POSTER_NATIVE']) return [];
	const doctor = shellCommand(['poster-node', 'doctor', '--home', home]);
	return [
		`The service cannot build the native worker. To build it, run \`${doctor}\` as ${user} now and after each upgrade.`,
	];
}
