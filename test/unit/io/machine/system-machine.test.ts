import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempDisposableSync, readFileSync, realpathSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { findNetworkMounts } from '../../../../src/io/machine/system-machine.ts';
import { mountOf, parseMountTable } from '../../../../src/mounts/mount-table.ts';

/** The lines follow the output of real kernels, with other names and addresses. */
const TABLE = String.raw`
32 2 254:0 / / rw,relatime - ext4 /dev/vda rw,discard
43 32 0:35 / /proc/fs/nfsd rw,relatime shared:29 - nfsd nfsd rw
50 32 0:40 / /mnt/a rw,relatime shared:30 - autofs systemd-1 rw,fd=49,pgrp=1,timeout=0,direct
51 50 0:41 / /mnt/a rw,relatime shared:31 master:2 - nfs4 store-1:/a rw,vers=4.2,hard,proto=tcp,sec=sys,clientaddr=192.0.2.1,local_lock=none,addr=192.0.2.7
52 51 0:42 / /mnt/a/pool rw,noatime - zfs tank/pool rw,xattr,noacl
53 32 0:43 / /mnt/b ro,relatime - nfs [2001:db8::8]:/b ro,vers=3,proto=tcp6,mountaddr=2001:db8::9,mountvers=3,local_lock=none,addr=2001:db8::8
54 32 0:44 / /mnt/c rw,relatime - cifs //nas/old\040sectors rw,cache=strict,unc=\\nas\old sectors,uid=0,addr=192.0.2.9,file_mode=0755
221 32 0:65 / /mnt/my\040disk rw,nosuid,nodev,relatime - fuse.sshfs lotus@store-2:/export rw,user_id=0,group_id=0
222 32 0:66 / /mnt/d rw,relatime - ceph 192.0.2.3:6789,192.0.2.4:6789:/ rw,name=admin,acl
223 32 8:17 / /mnt/usb rw,relatime - fuseblk /dev/sdb1 rw,user_id=0,group_id=0
`;

test('a path is on the innermost and latest mount, which names its server if it has a single one', () => {
	const table = parseMountTable(TABLE);
	for (const [path, server] of [
		['/mnt/a/sealed', '192.0.2.7'],
		['/mnt/b', '2001:db8::8'],
		['/mnt/c/store', '192.0.2.9'],
		['/mnt/my disk/store', 'store-2'],
		['/mnt/d', undefined],
	])
		assert.partialDeepStrictEqual(mountOf(table, path), { isNetwork: true, server }, path);
	for (const path of ['/mnt/a/pool/sealed', '/mnt/a2', '/mnt/usb', '/proc/fs/nfsd'])
		assert.equal(mountOf(table, path).isNetwork, false, path);
});

test("this kernel's table has the mount points that findmnt lists", { skip: process.platform !== 'linux' }, () => {
	const table = parseMountTable(readFileSync('/proc/self/mountinfo', 'utf8'));
	const { filesystems } = JSON.parse(execFileSync('findmnt', ['--list', '--json'], { encoding: 'utf8' }));
	// Other tests may mount and unmount temporary folders meanwhile.
	const lasting = (points: readonly string[]) => new Set(points.filter((point) => !point.startsWith(tmpdir())));
	assert.deepEqual(lasting([...table.keys()]), lasting(filesystems.map(({ target }) => target)));
});

test('a symbolic link to a network mount is a network mount', async () => {
	using folder = mkdtempDisposableSync(join(realpathSync(tmpdir()), 'poster-mounts-'));
	const [nfs, link, local] = ['nfs', 'link', 'local'].map((name) => join(folder.path, name));
	for (const path of [nfs, local]) mkdirSync(join(path, 'sealed'), { recursive: true });
	symlinkSync(nfs, link);
	const table = parseMountTable(TABLE.replaceAll('/mnt/a', nfs));
	assert.deepEqual(await findNetworkMounts(table, [link, local]), new Map([[link, { server: '192.0.2.7' }]]));
});
