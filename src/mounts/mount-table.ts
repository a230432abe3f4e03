/** Reads Linux's /proc/self/mountinfo, whose format is in proc_pid_mountinfo(5). */
import { readFile } from 'node:fs/promises';
import { dirname } from 'node:path';

export interface Mount {
	/** Linux does not reuse this number while a call still waits on the mount. */
	readonly id: string;
	readonly point: string;
	readonly type: string;
	readonly isNetwork: boolean;
	/** A server or a device is behind it. The mounts that come and go with logins and containers have neither. */
	readonly canHang: boolean;
	/** Only the user who mounted it has access, whatever the permissions say. */
	readonly isPrivate: boolean;
	/** The server's address or host name, if the mount names exactly one. */
	readonly server: string | undefined;
}

/** By mount point. */
export type MountTable = ReadonlyMap<string, Mount>;

/** A FUSE program can get its files from anywhere, so it counts too. One that reads a local disk has the type `fuseblk`. */
const NETWORK_TYPE = /^(nfs4?|cifs|smb3|ceph|lustre|beegfs|gpfs|wekafs|9p|virtiofs|fuse(\..+)?)$/;
/** The options come last, and those of CIFS can contain spaces. */
const LINE = /^(?<id>\S+) (?:\S+ ){3}(?<point>\S+) .*? - (?<type>\S+) (?<source>\S*) (?<options>.*)$/;
/** NFS and CIFS give the address to which the kernel has connected. */
const ADDRESS_OPTION = /(?:^|,)addr=([^,]+)/;
/** `[USER@]HOST:PATH`, with brackets around an IPv6 address. */
const SSH_SOURCE = /^(?:[^@]+@)?(?:\[([^\]]+)\]|([^:]+)):/;

/** Empty on a system other than Linux. */
export async function readMountTable(): Promise<MountTable> {
	return parseMountTable(await readFile('/proc/self/mountinfo', 'utf8').catch(() => ''));
}

/** Of two mounts at one point, the later hides the earlier. That is how an automount shows its file system. */
export function parseMountTable(text: string): MountTable {
	const table = new Map<string, Mount>();
	for (const line of text.split('\n')) {
		const { id = '', point: field, type = '', source = '', options = '' } = LINE.exec(line)?.groups ?? {};
		if (field === undefined) continue;
		const point = decodeOctal(field);
		const isPrivate = /^fuse(blk)?\b/.test(type) && !options.split(',').includes('allow_other');
		const isNetwork = NETWORK_TYPE.test(type);
		const canHang = isNetwork || source.startsWith('/dev/');
		table.set(point, { id, point, type, isPrivate, isNetwork, canHang, server: serverOf(type, source, options) });
	}
	return table;
}

/** The mount that contains an absolute path. */
export function mountOf(table: MountTable, path: string): Mount | undefined {
	const parent = dirname(path);
	return table.get(path) ?? (parent === path ? undefined : mountOf(table, parent));
}

function serverOf(type: string, source: string, options: string): string | undefined {
	if (type !== 'fuse.sshfs') return ADDRESS_OPTION.exec(options)?.[1];
	const [, ipv6, host] = SSH_SOURCE.exec(source) ?? [];
	return ipv6 ?? host;
}

/** The kernel writes a space as \040, and escapes tabs, newlines and backslashes likewise. */
function decodeOctal(field: string): string {
	return field.replace(/\\([0-7]{3})/g, (_, digits: string) => String.fromCharCode(Number.parseInt(digits, 8)));
}
