/**
 * The scripts with which the unit shows a service a few subdirectories of a closed home, and hides the rest. A home is
 * closed if other users may not enter it. For example, the service needs /home/lotus/raid, but nothing else of lotus.
 *
 * A plain bind mount of that directory would keep its disk in use after the operator has unmounted it. Linux passes a
 * mount or an unmount on only to other mounts of the directory that lies under the disk. So the view first mounts that
 * directory, and then the disk on top of it. systemd cannot stack mounts, so this takes three steps (unit.ts):
 * 1. Before the start, `BUILD_VIEW` builds the view in a staging directory.
 * 2. systemd mounts that over the home, for the service only.
 * 3. After the start, `REMOVE_STAGING` removes it from the machine's own mounts.
 */
import { dirname } from 'node:path';

/** How the service's view of other users' files differs from the machine's. homes.ts chooses it. */
export interface FileView {
	/** The subdirectories of closed homes that the service sees. */
	readonly mounted: readonly string[];
	/** Those that lead to the node's own home, which `systemctl reload` needs after the staging directory is gone. */
	readonly own?: readonly string[];
	readonly hidden: readonly string[];
	/**
	 * The disks that have both sectors and a writable directory. systemd would mount that directory separately, and the
	 * service would then keep the disk after an unmount. So the whole disk is left to its permissions.
	 */
	readonly writableDisks?: readonly string[];
	/** The directories in /run that the service's user owns now. A reboot removes them, and only root can create them. */
	readonly runtime?: readonly string[];
}

/** Only root can enter it. */
const STAGING = '/run/poster-node-views';

/**
 * Takes a staging directory and the subdirectories. No mount in it passes changes back to the machine, and no step
 * reads from a disk, which may hang. `bare` is a home without the disks that are mounted in it.
 */
export const BUILD_VIEW = `view=$0
install -d -m 700 ${STAGING} || exit
for path; do mkdir -p "$view\${path%/*}" || exit; done
mount -t tmpfs -o mode=755 --make-private poster-node "$view" || exit
mkdir "$view/bare"
for path; do
  home=\${path%/*} bare=$view/bare/\${path##*/}
  mkdir -p -m 755 "$view$home"
  mount -c --bind --make-slave "$home" "$view/bare" || continue
  if [ -L "$bare" ]; then cp -P "$bare" "$view$path"
  elif [ -d "$bare" ] && mkdir "$view$path"; then
    mount -c --bind "$bare" "$view$path" && mount -c --rbind --make-rslave "$path" "$view$path"
  fi
  umount -l "$view/bare"
done
true`;

/** The service keeps its own copy of the mounts. Left in place, they would confuse `df` and `umount DEVICE`. */
export const REMOVE_STAGING = '! mountpoint -q "$0" || { mount --make-rprivate "$0" && umount -l "$0"; }';

export function stagingOf(unit: string): string {
	return `${STAGING}/${unit}`;
}

export function coveredHomes(mounted: readonly string[]): readonly string[] {
	return [...new Set(mounted.map((path) => dirname(path)))];
}
