/** What `init --attach` adds to the config, and what the operator then changes in the other system. */

import { existsSync } from 'node:fs';
import { availableParallelism, totalmem } from 'node:os';
import { join } from 'node:path';
import { isLoopback } from '../../../compat/listen.ts';
import { PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import { parameterFiles, WINNING_TYPES } from '../../../domain/parameters.ts';
import type { ProgramKind } from '../../../domain/program-kinds.ts';
import { parseApiInfo } from '../../../io/chain/endpoint-url.ts';
import { shellCommand } from '../../../text/shell.ts';
import type { Table } from '../../base/config/normalize.ts';
import { readToken } from '../../base/config/token-file.ts';
import type { Endpoint, Findings } from '../../programs/common/findings.ts';
import { withLogin } from '../../programs/curio/login.ts';
import { refusesAdminToken } from './probes.ts';
import type { Survey } from './survey.ts';

export interface Attachment {
	readonly sections: Table;
	/** To be done once the node is running. Further lines of a step are text to paste. */
	readonly steps: readonly string[];
}

const CURIO_ADDRESS = '127.0.0.1:9820';

/** `home` is the node's home. Rejects `usage` without the API and an admin token of lotus-miner, or like `readToken`. */
export async function attachmentFor(
	caller: ProgramKind,
	{ findings, flags }: Survey,
	home: string,
): Promise<Attachment> {
	const { sections, steps } = await { lotus, curio, damocles }[caller](findings, home);
	const folder = flags.testParameters;
	const keys = parameterFiles(Object.values(WINNING_TYPES), false);
	if (folder === undefined || keys.some(({ name }) => existsSync(join(folder, name))))
		return { sections: { ...sections, winning: {} }, steps };
	// A node with [winning] does not start without its key, and test parameters cannot be downloaded.
	const generate = shellCommand(['poster-node', 'params', 'generate-test', '--dir', folder, '--kind', 'winning']);
	findings.notes.push(
		`WinningPoSt is off, because the test parameters lack it. Run \`${generate}\` and add [winning] to config.toml.`,
	);
	return { sections, steps };
}

const ADMIN_ADVICE =
	'Run `export $(lotus-miner auth api-info --perm admin)` first, or pass --from with the repo of a running lotus-miner.';

async function adminApi(api: Endpoint | undefined, findings: Findings): Promise<{ href: string; token: string }> {
	const info = api && parseApiInfo(api.url, 'v0');
	const token = api?.tokenFile === undefined ? info?.token : await readToken(api.tokenFile);
	if (api === undefined || info === undefined || token === undefined) {
		const message = `--attach lotus needs the API address and an admin token of lotus-miner${info ? ` at ${info.label}` : ''}`;
		throw new PosterError('usage', message, { advice: ADMIN_ADVICE });
	}
	if (await refusesAdminToken(api, findings)) {
		const message = `lotus-miner does not accept the token from ${api.tokenFile ?? findings.origin('minerApis')} as an admin token`;
		throw new PosterError('usage', message, { advice: ADMIN_ADVICE });
	}
	return { href: info.href, token };
}

async function lotus(findings: Findings): Promise<Attachment> {
	const apis = await Promise.all((findings.get('minerApis') ?? [undefined]).map((api) => adminApi(api, findings)));
	const isLocal = apis.every(({ href }) => isLoopback(new URL(href).hostname.replace(/^\[|\]$/g, '')));
	const remote =
		'Set RemoteListenAddress under [API] to an address that this machine reaches, and let lotus-miner reach port 4160 here.';
	const others = `This node registers only with the lotus-miner of ${findings.origin('minerApis')}. Add the others to lotus_worker.api_info in its config.toml.`;
	const repos = findings.get('repos');
	// A service does not inherit MINER_API_INFO from this shell, so the tokens are saved.
	const entries = apis.map(({ href, token }) => `${token}:${href}`);
	return {
		sections: {
			lotus_worker: { api_info: entries, ...(repos && { repos }), ...(!isLocal && { listen: '0.0.0.0:4160' }) },
		},
		steps: [
			...(isLocal ? [] : [remote]),
			...((findings.get('miners')?.length ?? 0) > apis.length ? [others] : []),
			'Leave DisableBuiltinWindowPoSt and DisableBuiltinWinningPoSt off under [Proving], so that lotus-miner proves by itself when the mesh cannot.',
			'Check that `lotus-miner proving workers` lists poster-node. The node registers by itself.',
		],
	};
}

/** The costs are those of `TypeDetails` in Curio's `tasks/window` and `tasks/winning`. Neither task can be preempted. */
function curio(findings: Findings): Attachment {
	const fullAt = Math.min(availableParallelism(), Math.floor(totalmem() / 2 ** 30), limits.curioWindowCalls);
	return {
		sections: { curio: { listen: CURIO_ADDRESS, ...findings.get('curio') } },
		steps: [
			`With Curio v1.28.1 or later, save this as poster.toml, and run \`${withLogin('curio config set poster.toml')}\`:\n[Cuzk]\nAddress = "${CURIO_ADDRESS}"\nMaxPending = ${limits.curioWindowCalls}\nProveTimeout = "30m"`,
			'Add poster to the layers of Curio on this machine, and restart Curio. Its packaged service takes them from CURIO_LAYERS in /etc/curio.env, and `curio run` from --layers. Keep the layer off machines that seal: the mesh refuses PoRep and SnapDeals, and Curio has no local fallback.',
			`Curio reserves 1 CPU thread and 1 GiB for each open partition, and needs the same to start a block. If ${fullAt} partitions can be open at once on this machine, or fewer with little free memory, run WinningPoSt on another Curio machine. See docs/adapters.md#room-for-blocks.`,
		],
	};
}

/** The manager runs either ext-provers or worker-provers, and the mesh follows the choice that it finds. */
function damocles(findings: Findings, home: string): Attachment {
	const file = findings.get('extProverFile');
	if (file === undefined) {
		return {
			sections: { damocles_worker: { managers: ['/ip4/127.0.0.1/tcp/1789'] } },
			steps: [
				"If the manager is not at 127.0.0.1:1789, correct damocles_worker.managers in this node's config.toml and restart the node.",
				'Restart the manager with `damocles-manager daemon run --poster --worker-prover` and your other flags. In this mode it computes WinningPoSt itself. To move that to the mesh too, see docs/adapters.md#damocles.',
			],
		};
	}
	const entry = (table: string, stage: string, concurrent: number): string =>
		`[[${table}]]\nBin = "poster-node"\nArgs = ["ext-prover", "${stage}", "--home", ${JSON.stringify(home)}]\nConcurrent = ${concurrent}\nReadyTimeoutSecs = 15`;
	return {
		sections: {},
		steps: [
			`Keep a copy of ${file}, and replace its entries with:\n${entry('WdPost', 'window_post', 8)}\n${entry('WinPost', 'winning_post', 2)}`,
			'Restart the manager with --ext-prover. It must run as the same user as this node. Until then, the mesh reports that it has no adapter.',
		],
	};
}
