/** Commands that initialize and start a node. */
import { type Command, Option } from 'commander';
import { PROGRAM_KINDS } from '../../domain/program-kinds.ts';
import { badValue, parseList, unquote } from '../../input/values.ts';
import { parseApiInfo, splitApiInfos } from '../../io/chain/rpc/endpoint-url.ts';
import {
	command,
	count,
	durationMs,
	flag,
	listenAddresses,
	listFlag,
	minerIds,
	nameText,
	networkText,
	pathList,
	pathText,
	peerAddresses,
	roleList,
	sectorSizes,
	senders,
	showCommand,
	wallets,
} from '../arguments/options.ts';

const INIT_HELP = `
Values without a flag come from --from, FULLNODE_API_INFO, MINER_API_INFO and the Lotus and Damocles repos.
With both --miner and --sender, you write the config, unless you add --discover, --from, --roles or a machine flag.

Examples:
  poster-node init --attach lotus
  poster-node init --attach curio --from base.toml
  poster-node init --attach lotus --from /srv/lotusminer-*
  poster-node init --sender f3…
  poster-node init --from ~/.damocles-manager
  poster-node init --network calibnet --miner f01000 --sector-size 32GiB --gpus all`;

const START_HELP = `
On an empty machine, --bootstrap with the address that the first node prints joins its mesh. It prints the command
that admits the machine, and waits for it. Scripts can use --invite instead.

When a join creates the home, the machine flags are saved in its config, and repeating that command does not undo
later edits. Other machine flags override the config for this run. \`poster-node config show\` prints the result.

Examples:
  poster-node start
  sudo poster-node start --service
  poster-node start --bootstrap /ip4/192.0.2.1/tcp/4101/p2p/12D3KooW…
  poster-node start --bootstrap /ip4/192.0.2.1/tcp/4101 --invite gpu-1.invite --gpus all`;

export function addHomeCommands(root: Command): void {
	const init = command(
		root,
		'init',
		"create a new mesh from this machine's Lotus, Curio or Damocles setup, or join one",
	)
		.option('--name <name>', 'name of this machine in the roster (default: its host name)', nameText)
		.option('--site <name>', 'site or data center of this machine', nameText, 'main')
		.addOption(
			new Option('--attach <system>', 'prove for this system, which keeps sending the proofs')
				.choices(PROGRAM_KINDS)
				.conflicts(['sender', 'wallet', 'join']),
		)
		.option('--weak-tokens', 'has no effect: every new home gets only the weakest tokens that its roles need')
		.option('--discover', 'discover the other values even with both --miner and --sender')
		.option(
			'--sender <address>',
			'f1 or f3 address that submits the proofs (one per miner; default: send nothing)',
			senders,
		)
		.option('--roles <list>', 'roles of this machine (default: all that it has the means for)', roleList)
		.addOption(new Option('--join <file>', 'invitation from `roster invite`').conflicts(['miner', 'sender']))
		.addHelpText('after', INIT_HELP)
		.action(async (options) => (await import('../commands/init.ts')).init(options));
	const start = command(root, 'start', 'run the node; on an empty machine, join a mesh first')
		.option('--config <file>', 'config file (default: config.toml in the home)', pathText)
		.option(
			'--bootstrap <multiaddr>',
			'member to join through or to dial first, or its host:port (repeatable)',
			peerAddresses,
		)
		.option('--invite <file or string>', 'invitation from `roster invite`')
		.option('--name <name>', 'name to join with (default: the host name)', nameText)
		.option('--roles <list>', 'roles to join with (default: those of the machine flags, or prover)', roleList)
		.option('--service', 'run it as a systemd service, now and at every boot (needs root)')
		.addHelpText('after', START_HELP)
		.action(async (options) => {
			if (options.service) await (await import('../commands/start-service.ts')).startService(options);
			else await (await import('../commands/start.ts')).start(options);
		});
	[addDiscoveryFlags(init), addMachineFlags(start)].forEach(addMemberFlags);
	const config = root.command('config').description("show this node's settings");
	showCommand(config, 'print the effective settings and where each one comes from, without secrets')
		.option('--config <file>', "config file (default: the running node's, or config.toml in the home)", pathText)
		.action(async (options) => (await import('../commands/config.ts')).configShow(options));
}

/** The flags that say where a miner's setup is. Add a command's own flags first, because these open a help group. */
export function addDiscoveryFlags(target: Command): Command {
	target
		.option(
			'--from <paths...>',
			'Lotus, Curio or Damocles repo or config, storage path, or list of miners; - is stdin (repeatable)',
			pathList,
		)
		.option('--network <name>', "network name (default: the full node's, or mainnet)", networkText)
		.option('--miner <id>', 'miner to prove for, such as f01000 (repeatable)', minerIds);
	return addMachineFlags(target);
}

function addMachineFlags(target: Command): Command {
	return target
		.optionsGroup('Machine flags:')
		.option('--conf-dir <dir>', "directory with a shared config.toml, which this node's config overrides", pathText)
		.option('--storage <dirs...>', 'directories that contain sealed/ and cache/ (repeatable)', pathList)
		.option('--gpus <devices>', 'GPUs to prove on: all, none, 0,1 or device=2', flag(parseGpus))
		.option('--slots <count>', 'CPU proving slots (default: 1 without a GPU)', count(0, 64))
		.option(
			'--full-node <api info>',
			'URL of a full node, or the output of `lotus auth api-info --perm read` (repeatable)',
			listFlag(checkedApiInfo, splitApiInfos),
		)
		.option('--token-file <file>', "file with the full node's token", pathText)
		.option('--sector-size <size>', 'sector size to fetch parameters for (repeatable)', sectorSizes)
		.option('--params <dir>', 'directory of the proof parameters', pathText)
		.option('--test-parameters <dir>', 'directory with test parameters, for a private network', pathText)
		.option('--epoch <duration>', 'epoch duration of a private network (default: measured)', durationMs);
}

/** The machine flags that only a member of a mesh needs. */
function addMemberFlags(target: Command): void {
	target
		.option(
			'--wallet <files...>',
			'key files or their directories, or "node" to sign in the full node (repeatable; default: node)',
			wallets,
		)
		.option(
			'--listen <address>',
			'multiaddr, host:port or port to listen on (repeatable; default: port 4101)',
			listenAddresses,
		)
		.option(
			'--announce <address>',
			'address that peers should dial, for a node behind NAT (repeatable)',
			peerAddresses,
		);
}

function checkedApiInfo(text: string): string {
	parseApiInfo(text);
	return text;
}

/** Docker reads `--gpus 2` as a count, and CUDA reads it as a device. */
function parseGpus(typed: string): 'all' | number[] {
	const text = unquote(typed).toLowerCase();
	if (text === 'all') return 'all';
	if (text === 'none') return [];
	const expected = 'expected all, none, a list such as 0,1 or one device such as device=2';
	if (/^[1-9]\d*$/.test(text)) throw badValue(`a single number could be a count or a device; ${expected}`);
	const devices = parseList(text.replace(/^device=/, ''));
	if (devices.length === 0 || !devices.every((device) => /^\d\d?$/.test(device))) throw badValue(expected);
	return [...new Set(devices.map(Number))];
}
