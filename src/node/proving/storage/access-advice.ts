/**
 * Words the advice for a storage path that the node may not read. The obstacle is one of four: the systemd unit hides
 * the path, a FUSE mount admits only its owner, a file server refuses the user, or local permissions do.
 */
import { obstacleIn } from '../../../io/native/storage/obstacles.ts';
import { shellCommand } from '../../../text/shell.ts';
import { SERVICE_USER } from '../../base/home/location.ts';

const RENEW_UNIT = 'sudo poster-node service --install && sudo systemctl restart poster-node';

/** `failure` is the text of the failed read, which names the obstacle. */
export function permissionAdvice(node: string, path: string, failure: string): string {
	const obstacle = obstacleIn(failure);
	switch (obstacle.kind) {
		case 'unit':
			return `On ${node}, let the service see ${path} with \`${RENEW_UNIT}\`.`;
		case 'private-mount':
			return `On ${node}, mount the file system of ${path} again with the options allow_other,default_permissions. A user other than root also needs the line user_allow_other in /etc/fuse.conf.`;
		case 'server':
			return groupAdvice(node, path, obstacle.group);
		case 'permissions':
			return aclAdvice(node, path);
	}
}

/**
 * Advises making the files' group the primary group of the node's user. An additional group is not enough: with
 * `manage-gids`, which Debian and Ubuntu set, an NFS server replaces those with the groups of its own user list
 * (rpc.mountd(8)). The unit names no group, so systemd takes the user's.
 *
 * The user stays a member of its former primary group. The new group may also give access to a home directory, so the
 * command installs the unit again, which hides that directory.
 */
function groupAdvice(node: string, path: string, group: number): string {
	if (group === 0) return `On the file server of ${path}, let the user of ${node} read the sectors, or every user.`;
	const create = `(getent group ${group} || sudo groupadd -g ${group} sectors-${group})`;
	const join = `${create} && sudo usermod -g ${group} -aG $(id -g ${SERVICE_USER}) ${SERVICE_USER} && ${RENEW_UNIT}`;
	return `On ${node}, make the group of ${path} the primary group of the node's user. For the user ${SERVICE_USER}, run \`${join}\`. The file server must let that group read the sectors. If another export needs the present primary group, give both exports that group instead.`;
}

/** A storage path can be a Lotus repo, and Lotus refuses keys that others can read. So only the sectors are opened. */
function aclAdvice(node: string, path: string): string {
	const folder = shellCommand([path]);
	const entry = `u:${SERVICE_USER}:rX`;
	const grant = `sudo setfacl -m ${entry} ${folder} && sudo env -C ${folder} setfacl -R -m ${entry},d:${entry} sealed cache update update-cache`;
	return `On ${node}, let the node's user read the sectors. For the user ${SERVICE_USER}, run \`${grant}\`. \`sudo poster-node doctor\` also checks the directories above.`;
}
