/** The Node.js that the release archive and the Debian package include. bin/find-node.sh looks for it. */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const VERSION = '26.15.1';
/** `npm view node-PLATFORM@VERSION dist.integrity` prints these. */
const INTEGRITY: Readonly<Record<string, string>> = {
	'linux-x64': 'sha512-82fwYN3CqtVzekJVN9X42nvUc15qwR7kfgT0+njmxH/edUbwyqicOE+8pZ0CMxFqb1lZRi6kUjpoN7JQ5fkmLQ==',
	'linux-arm64': 'sha512-NK7EaNKQmgpHGI3bk48eZsXdgLUlg5Bj3kFw0xZqdDcNnZqlIZzcmUeR9NmMTIanFSIpVzrcTi9zOzfdFoyxFQ==',
};

/** Adds Node, and the build machine's libatomic that it needs, to the release in `root`. */
export function bundleNode(root: string, platform: string): void {
	const name = `node-${platform}`;
	const folder = join(root, 'node_modules', name);
	const run = (command: string, ...args: readonly string[]): string =>
		execFileSync(command, args, { cwd: root, encoding: 'utf8', stdio: ['ignore', 'pipe', 2] }).trim();

	// npm computes `integrity` from the file that it has saved.
	const [{ filename, integrity }] = JSON.parse(run('npm', 'pack', '--json', '--prefer-offline', `${name}@${VERSION}`));
	if (integrity !== INTEGRITY[platform]) throw new Error(`${filename} does not have the pinned checksum.`);
	mkdirSync(folder);
	run('tar', '-xzf', filename, '-C', folder, '--strip-components=1', '--exclude=package/include');
	rmSync(join(root, filename));

	cpSync(run('cc', '-print-file-name=libatomic.so.1'), join(root, 'lib/libatomic.so.1'), { dereference: true });
	const notice = `libatomic.so.1 is an unchanged part of GCC ${run('cc', '-dumpfullversion')}, whose source is at https://gcc.gnu.org.
Its license is the GPL, version 3, with the GCC Runtime Library Exception.
`;
	writeFileSync(join(root, 'lib/NOTICE'), notice);
}
