/** What `init --attach curio` configures and prints. */

import { availableParallelism, totalmem } from 'node:os';
import { limits } from '../../../../domain/limits.ts';
import type { Attachment } from '../../common/discovery.ts';
import type { Findings } from '../../common/findings.ts';
import { withLogin } from '../login.ts';

const CURIO_ADDRESS = '127.0.0.1:9820';

/**
 * Curio reserves 1 CPU thread and 1 GiB for each partition that waits for the mesh, and needs the same for a block
 * (`TypeDetails` in its `tasks/window` and `tasks/winning`). Neither task can be preempted, so open partitions can keep
 * a block from starting. The last step warns of that.
 */
export function attach(findings: Findings): Attachment {
	// The number of open partitions that fill this machine.
	const fullAt = Math.min(availableParallelism(), Math.floor(totalmem() / 2 ** 30), limits.curioWindowCalls);
	return {
		sections: { curio: { listen: CURIO_ADDRESS, ...findings.get('layerSettings') } },
		steps: [
			`With Curio v1.28.1 or later, save this as poster.toml, and run \`${withLogin('curio config set poster.toml')}\`:\n[Cuzk]\nAddress = "${CURIO_ADDRESS}"\nMaxPending = ${limits.curioWindowCalls}\nProveTimeout = "30m"`,
			'Add poster to the layers of Curio on this machine, and restart Curio. Its packaged service takes them from CURIO_LAYERS in /etc/curio.env, and `curio run` from --layers. Keep the layer off machines that seal: the mesh refuses PoRep and SnapDeals, and Curio has no local fallback.',
			`Curio reserves 1 CPU thread and 1 GiB for each open partition, and needs the same to start a block. If ${fullAt} partitions can be open at once on this machine, or fewer with little free memory, run WinningPoSt on another Curio machine. See docs/adapters.md#room-for-blocks.`,
		],
	};
}
