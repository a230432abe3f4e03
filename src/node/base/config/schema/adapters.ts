/** The config of the adapters for lotus-miner and Damocles, and of storage that another system manages. */
import { z } from 'zod';
import { parseListen } from '../../../../miner-protocols/listen.ts';
import { apiInfo, checked, optionDocs, path, sectionDocs } from './fields.ts';

/** `$NAME` keeps a token out of the config file. Only `start` needs the variable. */
export const ENV_REFERENCE = /^\$\{?(\w+)\}?$/;
/** The options whose values are API info strings or `$NAME`, by their names in a `Config`. */
export const ENDPOINT_OPTIONS = ['url', 'proxy', 'apiInfo', 'managers', 'api', 'fullNodes'];

export const endpoint = z
	.string()
	.trim()
	.refine(
		(text) => ENV_REFERENCE.test(text) || apiInfo.safeParse(text).success,
		'expected "TOKEN:/ip4/127.0.0.1/tcp/2345/http", a URL, or an environment variable such as "$MINER_API_INFO"',
	);
const endpoints = z.array(endpoint).max(64);
const ENDPOINTS = 'API info strings, or "$NAME" for an environment variable';
const minerEndpoints = z
	.array(
		z.union([endpoint, z.strictObject({ url: apiInfo.trim(), token_file: path })], {
			error: 'expected an API info string, or { url = URL, token_file = path }',
		}),
	)
	.max(64);

/** An entry of these lists in a `Config`. `loadConfig` puts the token of `tokenFile` into `url`. */
export type EndpointEntry = string | { readonly url: string; readonly tokenFile?: string | undefined };

export const listenAddress = checked(parseListen);

/** More options of [storage]. */
export const foreignStorage = {
	lotus_storage: z.array(path).max(64).optional().register(optionDocs, {
		what: 'The `storage.json` files of Lotus or Curio, or their repos. The node reads their storage paths in addition to `paths`.',
		unit: 'paths',
		trade: 'A running node picks up new paths. Run `poster-node reload` after detaching one.',
		example: '["~/.lotusminer/storage.json"]',
	}),
	lotus_miner: z.strictObject({ url: apiInfo.trim(), token_file: path.optional() }).optional().register(optionDocs, {
		what: 'The API of a lotus-miner. The node asks it for its storage paths, and also reads those that exist on this machine.',
		unit: '{ url = URL, token_file = path }',
		trade:
			"It needs an admin token. List today's paths in `paths` too, so that the node finds them while lotus-miner is down.",
		example: '{ url = "http://127.0.0.1:2345", token_file = "~/.lotusminer/token" }',
	}),
	damocles_config: path.optional().register(optionDocs, {
		what: 'The `sector-manager.cfg` of Damocles. The node reads its PersistStores and ScanPersistStores in addition to `paths`.',
		unit: 'path',
		trade: 'A running node picks up new stores. The stores must be mounted at the same paths as on the manager.',
		example: '"~/.damocles-manager/sector-manager.cfg"',
	}),
	proxy: minerEndpoints.optional().register(optionDocs, {
		what: 'The APIs of lotus-miner or Curio, through which this node reads the sectors that it does not mount.',
		unit: 'list of APIs',
		trade:
			'It needs an admin token. While that program is down, the mesh cannot prove these sectors. Local paths are read first.',
		example: '["$MINER_API_INFO"]',
	}),
	curio_secret_file: path.optional().register(optionDocs, {
		what: "File with Curio's StorageRPCSecret, mode 0600.",
		unit: 'path',
		trade:
			'The node uses it to create a token for each `proxy` entry that has none, and to check the tokens that Curio sends to [remote_vanilla].',
		example: '"/etc/poster-node/curio-secret"',
	}),
};

const lotusWorker = z
	.strictObject({
		api_info: minerEndpoints.min(1).default(['$MINER_API_INFO']).register(optionDocs, {
			what: 'The lotus-miner nodes to register with.',
			unit: 'list of APIs',
			trade: 'Use the output of `lotus-miner auth api-info --perm admin`. Each miner must be in the roster.',
		}),
		repos: z.array(path).max(64).optional().register(optionDocs, {
			what: 'The repos of those lotus-miner nodes. The node reads their proving and fee settings from config.toml.',
			unit: 'paths',
			trade:
				'You need not list the default repo, or those in `storage.lotus_storage`. The node matches each repo to its miner by the token in it.',
			example: '["/srv/lotusminer"]',
		}),
		listen: listenAddress.default('127.0.0.1:4160').register(optionDocs, {
			what: 'Address on which lotus-miner calls this node.',
			unit: 'host:port',
			trade: 'Use 0.0.0.0 for a miner on another machine. Keep the port fixed, so that Lotus can remove old sessions.',
		}),
		announce: listenAddress.optional().register(optionDocs, {
			what: 'Address to give to lotus-miner instead of the listen address.',
			unit: 'host:port',
			trade: 'Needed behind NAT or in a container.',
			example: '"192.0.2.5:4160"',
		}),
		window: z.boolean().default(true).register(optionDocs, {
			what: 'Register a WindowPoSt worker.',
			unit: 'true or false',
			trade: 'lotus-miner does not use its built-in prover while a worker is registered.',
		}),
		winning: z.boolean().optional().register(optionDocs, {
			what: 'Register a WinningPoSt worker.',
			unit: 'true or false (default: true with [winning])',
			trade: 'Needs [winning] here and on a prover. A slow proof loses the block.',
			example: 'false',
		}),
	})
	.register(sectionDocs, { what: 'Serves lotus-miner as a PoSt worker. See docs/adapters.md#lotus-worker.' });

const damoclesWorker = z
	.strictObject({
		managers: endpoints.min(1).default(['/ip4/127.0.0.1/tcp/1789']).register(optionDocs, {
			what: 'The damocles-manager nodes to take WindowPoSt jobs from.',
			unit: 'multiaddrs or URLs',
			trade: 'A manager must run with --poster --worker-prover. The node takes jobs only for miners in the roster.',
		}),
	})
	.register(sectionDocs, { what: 'Serves Damocles in worker-prover mode. See docs/adapters.md#worker-prover.' });

const remoteVanilla = z
	.strictObject({
		listen: listenAddress.default('127.0.0.1:4161').register(optionDocs, {
			what: 'Address to listen on.',
			unit: 'host:port',
			trade: 'Tokens travel unencrypted, as between Lotus machines. Listen only on a trusted network.',
		}),
		api_info: endpoints
			.min(1)
			.optional()
			.register(optionDocs, {
				what: 'The lotus-miner nodes that this node asks whether the token of a request is valid.',
				unit: `${ENDPOINTS} (default: "$MINER_API_INFO" unless storage.curio_secret_file is set)`,
				trade: 'A request needs an admin token of one of them.',
				example: '["$MINER_API_INFO"]',
			}),
	})
	.register(sectionDocs, {
		what: "Lets lotus-miner or Curio fetch vanilla proofs from this node's storage paths, at /remote/vanilla/single.",
	});

export const adapterSections = {
	lotus_worker: lotusWorker.optional(),
	damocles_worker: damoclesWorker.optional(),
	remote_vanilla: remoteVanilla.optional(),
};
