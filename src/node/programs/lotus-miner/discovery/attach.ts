/** What `init --attach lotus` configures and prints. */

import { PosterError } from '../../../../domain/errors.ts';
import { parseApiInfo } from '../../../../io/chain/rpc/endpoint-url.ts';
import { isLoopback } from '../../../../miner-protocols/listen.ts';
import { readToken } from '../../../base/config/load/token-file.ts';
import type { Attachment } from '../../common/discovery.ts';
import type { Endpoint, Findings } from '../../common/findings.ts';
import { refusesAdminToken } from './api.ts';

const ADMIN_ADVICE =
	'Pass --from with the repo of a running lotus-miner, or first run `export $(lotus-miner auth api-info --perm admin)`. With sudo, then use `sudo --preserve-env=MINER_API_INFO`.';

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

export async function attach(findings: Findings): Promise<Attachment> {
	const apis = await Promise.all((findings.get('minerApis') ?? [undefined]).map((api) => adminApi(api, findings)));
	const isLocal = apis.every(({ href }) => isLoopback(new URL(href).hostname));
	// lotus-miner calls back over the protocol by which we reach it. A listener on [::] takes IPv4 too.
	const listen = apis.some(({ href }) => new URL(href).hostname.startsWith('[')) ? '[::]:4160' : '0.0.0.0:4160';
	const remote = 'Let lotus-miner reach port 4160 on this machine.';
	const others = `This node registers only with the lotus-miner of ${findings.origin('minerApis')}. Add the others to lotus_worker.api_info in its config.toml.`;
	const repos = findings.get('repos');
	// A service does not inherit MINER_API_INFO from this shell, so the tokens are saved.
	const entries = apis.map(({ href, token }) => `${token}:${href}`);
	return {
		sections: {
			lotus_worker: { api_info: entries, ...(repos && { repos }), ...(!isLocal && { listen }) },
		},
		steps: [
			...(isLocal ? [] : [remote]),
			...((findings.get('miners')?.length ?? 0) > apis.length ? [others] : []),
			'Leave DisableBuiltinWindowPoSt and DisableBuiltinWinningPoSt off under [Proving], so that lotus-miner proves by itself when the mesh cannot.',
			'Check that `lotus-miner proving workers` lists poster-node. The node registers by itself.',
		],
	};
}
