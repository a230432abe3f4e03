/** Finds a running Curio, and through it the machines and storage paths of its cluster (curio `cmd/curio/rpc/rpc.go`). */

import { networkInterfaces } from 'node:os';
import { expected, isPosterError, PosterError } from '../../../../domain/errors.ts';
import type { ActorId } from '../../../../domain/ids.ts';
import { parseMiner } from '../../../../input/values.ts';
import { parseApiInfo } from '../../../../io/chain/rpc/endpoint-url.ts';
import { post } from '../../../../io/chain/rpc/json-rpc.ts';
import { probeStorage } from '../../../../io/native/storage/probe-storage.ts';
import { clusterToken } from '../../../../miner-protocols/auth.ts';
import { RpcClient, type RpcTarget } from '../../../../miner-protocols/rpc-client.ts';
import { minerStores } from '../../../../miner-protocols/storage/store-paths.ts';
import { mapAtOnce } from '../../../../ports/semaphore.ts';
import { listText } from '../../../../text/lists.ts';
import { apiInfo } from '../../../base/config/schema/fields.ts';
import { fromEnv } from '../../../base/config/values/environment.ts';
import type { Search } from '../../common/discovery.ts';
import type { Endpoint, Findings } from '../../common/findings.ts';
import { requireOtherListener } from '../../common/listeners.ts';
import { type MinerProcess, serversOf, settingOf } from '../../common/processes.ts';
import { listMachines } from '../hosts.ts';
import { CurioInfo } from '../info.ts';
import { GET_BASE_LAYER } from '../login.ts';
import { readStores } from '../stores.ts';

export const SAVE_LAYER = `Save Curio's settings with \`${GET_BASE_LAYER}\`, and add --from base.toml.`;
const NAME_ADDRESS =
	'Start Curio, or run `export CURIO_LISTEN=HOST:12300` with the address of one of its machines, and repeat this command. With sudo, use `sudo --preserve-env=CURIO_LISTEN`.';

const LISTEN = { flags: ['listen'], variables: ['CURIO_LISTEN'] };
const DEFAULT_LISTEN = '0.0.0.0:12300';

const Info = CurioInfo.omit({ Unschedulable: true });

interface Machine {
	readonly target: RpcTarget;
	/** Its address within the cluster. Behind NAT, that is not the address of `target`. */
	readonly hostPort: string;
	readonly proves: boolean;
	readonly miners: readonly ActorId[];
}

export interface CurioCluster {
	/** Every machine that answered, with a read token if the secret is known. */
	readonly api: readonly Endpoint[];
	readonly miners: readonly ActorId[];
	/** One machine, with the admin token that the sector index and the sectors need. Undefined without the secret. */
	readonly admin: RpcTarget | undefined;
}

/** The addresses at which Curio may listen. Empty if nothing shows that it runs. Throws `config-invalid`. */
export function curioAddresses(env: NodeJS.ProcessEnv, processes: readonly MinerProcess[]): string[] {
	const named = fromEnv(env, 'CURIO_LISTEN', (text) => boundAddresses(text).map(hrefOf));
	if (named !== undefined) return named;
	return serversOf(processes, 'curio')
		.flatMap((server) => boundAddresses(settingOf(server, LISTEN) ?? DEFAULT_LISTEN))
		.filter((address) => apiInfo.safeParse(address).success)
		.map(hrefOf);
}

/** For 0.0.0.0, Curio binds only the address from which it reaches its database (`deps/deps.go`), which we do not know. */
function boundAddresses(listen: string): string[] {
	const port = /^0\.0\.0\.0:(\d+)$/.exec(listen)?.[1];
	if (port === undefined) return [listen];
	const own = Object.values(networkInterfaces()).flatMap((all = []) => all.filter(({ family }) => family === 'IPv4'));
	const hosts = new Set(['127.0.0.1', ...own.map(({ address }) => address)]);
	return [...hosts].map((host) => `${host}:${port}`);
}

function hrefOf(address: string): string {
	return parseApiInfo(address, 'v0').href;
}

/** Returns undefined, and adds a note, if no Curio answers at these addresses. */
export async function findCurioCluster(
	addresses: readonly string[],
	{ findings, isFirstNode }: Search,
): Promise<CurioCluster | undefined> {
	const secret = findings.get('clusterSecret');
	const token = secret && (await clusterToken(secret, 'read'));
	const first = await firstMachine(addresses, token).catch(expected);
	if (isPosterError(first)) {
		const advice =
			first.code === 'adapter-token' ? `StorageRPCSecret is not that cluster's. ${SAVE_LAYER}` : NAME_ADDRESS;
		findings.notes.push(`Skipped Curio's API and the sectors on its other machines: ${first.message}. ${advice}`);
		return undefined;
	}
	// A machine that joins reads only its own disks, and `start` has no --from.
	if (secret === undefined && isFirstNode)
		findings.notes.push(`Sectors on other Curio machines cannot be read without StorageRPCSecret. ${SAVE_LAYER}`);
	const others = await otherMachines(first, findings);
	const machines = [first, ...others].sort((a, b) => Number(b.proves) - Number(a.proves));
	await noteUnknownStores(machines, findings);
	return {
		api: machines.map(({ target: { href } }) => ({ url: token ? `${token}:${href}` : href })),
		miners: [...new Set(machines.flatMap(({ miners }) => miners))],
		admin: secret && { ...first.target, token: await clusterToken(secret, 'admin') },
	};
}

/**
 * The mesh pages for a dead Curio machine if no other machine serves its sectors. To know that, it needs each machine's
 * stores. This adds a note for the operator if no machine reports any.
 */
async function noteUnknownStores(machines: readonly Machine[], findings: Findings): Promise<void> {
	if (machines.length === 1) return;
	const { signal } = new AbortController();
	for (const { target } of machines) {
		const stores = await readStores(target, { post }, signal).catch(expected);
		if (Array.isArray(stores) && stores.length > 0) return;
	}
	findings.notes.push(
		"Curio's storage is not watched, because no machine names its stores at /debug/metrics. Until one does, a dead storage machine is only a warning. Curio names them 6 minutes after its start.",
	);
}

async function firstMachine(addresses: readonly string[], token: string | undefined): Promise<Machine> {
	const errors: PosterError[] = [];
	for (const address of addresses) {
		const answer = await askMachine(address, token).catch(expected);
		if (!isPosterError(answer)) return answer;
		errors.push(answer);
	}
	// Curio has only one of the addresses, so an error that it sent says more than a refused connection.
	const error = errors.find(({ code }) => code !== 'adapter-unreachable') ?? errors[0];
	throw error ?? new PosterError('adapter-unreachable', 'no Curio runs on this machine', { advice: NAME_ADDRESS });
}

async function askMachine(address: string, token: string | undefined): Promise<Machine> {
	const target = { ...parseApiInfo(address, 'v0'), token };
	// The admin token goes to a machine that has answered here.
	if (token !== undefined) await requireOtherListener(address);
	const info = await new RpcClient(target).call('Info', [], Info, new AbortController().signal);
	return {
		target,
		hostPort: info.HostPort,
		proves: info.Tasks.includes('WdPost'),
		miners: info.Miners.map((address) => parseMiner(address)),
	};
}

/** Each call holds a socket. */
const ASKED_AT_ONCE = 256;

/** A machine that this one cannot reach is left out, because the node would report it as dead for good. */
async function otherMachines(first: Machine, findings: Findings): Promise<Machine[]> {
	const listed = await listMachines(first.target, { post }, new AbortController().signal);
	if (listed === undefined) {
		findings.notes.push(
			'Curio did not list its machines, so the others are not watched. Add them to miner_software.api in config.toml.',
		);
		return [];
	}
	const hosts = listed.filter((host) => host !== first.hostPort);
	const answers = await mapAtOnce(hosts, ASKED_AT_ONCE, (host) => askMachine(host, first.target.token).catch(expected));
	const silent = hosts.filter((_, index) => isPosterError(answers[index]));
	if (silent.length > 0) {
		findings.notes.push(
			`Curio does not answer at ${listText(silent, 'addresses')}. It is not watched there. If it runs WindowPoSt or stores sectors there, add the address to miner_software.api in config.toml.`,
		);
	}
	return answers.flatMap((answer) => (isPosterError(answer) ? [] : answer));
}

/**
 * The packaged Curio runs as root, so other users cannot read its storage.json. Its API names the same paths. A path
 * counts only if it has the same store here, because the API may be that of another machine.
 */
export async function addCurioPaths(admin: RpcTarget, findings: Findings): Promise<void> {
	const stores = Object.entries(await minerStores(new RpcClient(admin), new AbortController().signal));
	if (stores.length === 0) return;
	const ids = await probeStorage('storeIds', [stores.map(([, path]) => path)]);
	const paths = stores.filter(([id], index) => ids[index] === id).map(([, path]) => path);
	if (paths.length > 0) findings.add({ origin: 'Curio', storage: { section: { paths }, paths } });
}
