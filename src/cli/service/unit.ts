/**
 * Writes the systemd unit. docs/service.md explains its choices.
 *
 * In systemd's syntax, `-` before a path or a command ignores its absence or failure, and `+` runs a command as root
 * outside the sandbox.
 */
import { basename } from 'node:path';
import { PosterError } from '../../domain/errors.ts';
import { isWithin } from '../../node/entry/home.ts';
import { BUILD_VIEW, coveredHomes, type FileView, REMOVE_STAGING, stagingOf } from './view.ts';

export interface UnitPlan {
	readonly name: string;
	readonly user: string;
	readonly program: readonly string[];
	/** Tells the program where Node.js is. PATH would also reach the commands that run as root. */
	readonly nodeVariable?: string | undefined;
	readonly home: string;
	/** A config outside the home. */
	readonly config?: string | undefined;
	/** The directories outside the home that the node writes to. */
	readonly writable: readonly WritableFolder[];
	readonly view?: FileView;
	/** The node may use a GPU. */
	readonly gpu: boolean;
	/** Before systemd 246, the message of `systemd-notify` can be lost, and the start would never end (systemd#2739). */
	readonly type?: 'notify' | 'simple';
}

export interface WritableFolder {
	readonly path: string;
	readonly use: 'parameters' | 'spool' | 'GPU locks' | 'GPU kernels' | 'temporary files';
}

export const DEFAULT_UNIT = 'poster-node';
export const LOAD_GPU_MODULE = '/usr/bin/nvidia-modprobe';

/** A reboot or a cleaner can empty these. */
const VOLATILE = /^\/(tmp|var\/tmp|run|dev\/shm)\//;

const WATCHDOG = `# The node arms the watchdog with this time. 0 switches it off. A core dump would hold its keys.
Environment=POSTER_WATCHDOG_SEC=300
WatchdogSignal=SIGKILL
`;

/** Only root can write it, because its variables also reach the commands that run as root. */
export function environmentFile(name: string): string {
	return `/etc/poster-node/${name}.env`;
}

/** Lock directories belong to the sealing process, so the service never creates them. */
export function ownFolders({ writable }: UnitPlan): readonly string[] {
	return writable.filter(({ use }) => use !== 'GPU locks').map(({ path }) => path);
}

export function unitText(plan: UnitPlan): string {
	const { name, user, program, nodeVariable, home, config, gpu, type = 'notify' } = plan;
	return `[Unit]
Description=poster-node, a node of a WindowPoSt proving mesh
After=network-online.target
Wants=network-online.target
# Do not add storage here. A dead mount would stop the node, or keep it from starting.
RequiresMountsFor=${word(home)}
# Keep restarting after temporary failures, such as a full disk or a late mount.
StartLimitIntervalSec=0

[Service]
User=${checkedValue(user)}
# Variables, such as API tokens, go into this file.
EnvironmentFile=-${checkedValue(environmentFile(name))}
${nodeVariable === undefined ? '' : `Environment=${word(nodeVariable)}\n`}\
${lines(volatileLines(plan))}\
${gpu ? nvidiaLines(home) : ''}\
ExecStart=${command([...program, 'start', '--home', home, ...(config === undefined ? [] : ['--config', config])])}
ExecReload=${command([...program, 'reload', '--home', home])}
# Before systemd 246, the type must be simple.
Type=${type}
NotifyAccess=all
# The first start may download parameters for hours.
TimeoutStartSec=infinity
${type === 'notify' ? WATCHDOG : ''}\
Restart=on-failure
# A restart cannot fix a wrong command line, config, home, key or token.
RestartPreventExitStatus=2 3 5
RestartSec=2
# On SIGTERM the node finishes its callers' open requests, for up to 10 minutes.
TimeoutStopSec=630
KillMode=mixed
# An OOM-killed worker costs only one job.
OOMPolicy=continue
LimitNOFILE=65536
LimitMEMLOCK=infinity

# This triggers automounts at the start. If one of them can be down, set ProtectSystem=full.
ProtectSystem=strict
ReadWritePaths=${word(home)}
${lines(writablePaths(plan).map((path) => `ReadWritePaths=${word(`-${path}`)}`))}\
${lines(viewLines(plan))}\
NoNewPrivileges=true
CapabilityBoundingSet=${user === 'root' ? 'CAP_DAC_OVERRIDE' : ''}
${gpu ? '' : 'PrivateDevices=true\nPrivateIPC=true\nProtectClock=true\n'}\
ProtectControlGroups=true
ProtectHostname=true
ProtectKernelLogs=true
ProtectKernelModules=true
ProtectKernelTunables=true
ProtectProc=invisible
LockPersonality=true
RestrictAddressFamilies=AF_INET AF_INET6 AF_NETLINK AF_UNIX
RestrictNamespaces=true
RestrictRealtime=true
RestrictSUIDSGID=true
SystemCallArchitectures=native
SystemCallFilter=@system-service
SystemCallErrorNumber=EPERM

[Install]
WantedBy=multi-user.target
`;
}

/**
 * Creates the writable directories again that a reboot may have removed. The sandbox would forbid `mkdir`, so it runs
 * outside. It must not run as root, because the service can choose these paths in its config.
 */
function volatileLines(plan: UnitPlan): string[] {
	const create = 'exec setpriv --reuid="$0" --regid="$(id -g "$0")" --init-groups mkdir -p "$1"';
	const runtime = plan.view?.runtime ?? [];
	return [
		...runtime.map((path) => `RuntimeDirectory=${word(basename(path))}`),
		...(runtime.length > 0 ? ['RuntimeDirectoryPreserve=yes'] : []),
		...ownFolders(plan)
			.filter((path) => VOLATILE.test(path))
			.map((path) => `ExecStartPre=-+${command(['/bin/sh', '-c', create, plan.user, path])}`),
	];
}

function writablePaths({ writable, view }: UnitPlan): string[] {
	const disks = view?.writableDisks ?? [];
	return [...new Set(writable.map(({ path }) => disks.find((disk) => isWithin(path, disk)) ?? path))];
}

/** The lines that hide other users' homes, and show the needed parts of them. view.ts explains the scripts. */
function viewLines({ name, view, type }: UnitPlan): string[] {
	const { mounted = [], own = [], hidden = [] } = view ?? {};
	const hiding = hidden.map((path) => `InaccessiblePaths=${word(`-${path}`)}`);
	if (mounted.length === 0) return hiding;
	const staging = stagingOf(name);
	// Even a privileged command gets mounts of its own, so it has to return to those of the machine.
	const onMachine = (script: string, ...args: readonly string[]): string =>
		`/usr/bin/nsenter --target=1 --mount /bin/sh -c ${scriptWord(script)} ${command([staging, ...args])}`;
	return [
		'# The service sees only these parts of closed home directories, with each disk that is mounted there later.',
		`ExecStartPre=+${onMachine(BUILD_VIEW, ...mounted)}`,
		// With the type simple, this would run before the node has its copy.
		...(type === 'simple' ? [] : [`ExecStartPost=-+${onMachine(REMOVE_STAGING)}`]),
		`ExecStopPost=-+${onMachine(REMOVE_STAGING)}`,
		...coveredHomes(mounted).map((home) => `BindReadOnlyPaths=${word(`-${staging}${home}`)}:${word(home)}`),
		...own.map((path) => `BindPaths=${word(`-${path}`)}`),
		...hiding,
	];
}

function nvidiaLines(home: string): string {
	return `# After a reboot, the node itself may not load the NVIDIA modules or create their devices.
ExecStartPre=-+/usr/bin/timeout 60 nvidia-smi -L
ExecStartPre=-+/usr/bin/timeout 60 ${LOAD_GPU_MODULE} -c 0 -u
Environment=${word(`CUDA_CACHE_PATH=${home}/cuda-cache`)}
`;
}

function lines(items: readonly string[]): string {
	return items.map((item) => `${item}\n`).join('');
}

/**
 * Every value of the unit passes through here. The service can write its config, and root installs the unit, so a value
 * that began a new line could set `User=root`. Throws `config-invalid`.
 *
 * systemd ends a line at LF, CR and NUL (`read_line_full`), continues one after a backslash, and rejects a file with a
 * Unicode noncharacter. We refuse these instead of escaping them, because its lists of paths decode no escapes.
 */
function checkedValue(text: string): string {
	if (!/[\p{Cc}\p{Noncharacter_Code_Point}]|\\$/u.test(text)) return text;
	throw new PosterError('config-invalid', `${JSON.stringify(text)} has a character that a unit cannot contain`, {
		advice: 'Correct that path in the config. If you did not write it, see docs/backup.md#after-a-break-in.',
	});
}

/** Quotes as in systemd.syntax(7). `%` starts a specifier. */
function quoted(text: string): string {
	const escaped = text.replaceAll('%', '%%').replace(/["\\]/g, '\\$&');
	return /[\s"'\\;]/.test(text) ? `"${escaped}"` : escaped;
}

/** One item of a list or a command. */
function word(text: string): string {
	return checkedValue(quoted(text));
}

/** `$` starts a variable in arguments, but not in the program's path. */
function command(words: readonly string[]): string {
	return words.map((text, index) => word(index === 0 ? text : text.replaceAll('$', '$$$$'))).join(' ');
}

/** Only for our own scripts, whose lines it keeps. */
function scriptWord(script: string): string {
	return quoted(script.replaceAll('$', '$$$$')).replaceAll('\n', '\\n\\\n');
}

/** The reverse of `word` and `command`. */
export function wordsOf(text: string): readonly string[] {
	return [...text.matchAll(/"((?:\\.|[^"\\])*)"|'([^']*)'|(\S+)/g)].map(([, double, single, bare]) =>
		(double?.replace(/\\(.)/g, '$1') ?? single ?? bare ?? '').replace(/([%$])\1/g, '$1'),
	);
}
