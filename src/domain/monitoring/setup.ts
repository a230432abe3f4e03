/**
 * Providers run different full nodes and miner software, so one repair needs different commands. The code that raises
 * an alarm therefore names only a step, and `adviceOf` words it for the provider's setup.
 *
 * Example: the step `peers` becomes `lotus net peers` for Lotus, and `venus swarm peers` for Venus.
 */
import { shellCommand } from '../../text/shell.ts';

export const FULL_NODE_PROGRAMS = ['lotus', 'venus', 'forest'] as const;
export type FullNodeProgram = (typeof FULL_NODE_PROGRAMS)[number];

/** The first words of each command (lotus `cli/`, venus `cmd/`, forest `src/cli` and `src/wallet`). */
// biome-ignore format: one row per program
export const FULL_NODE_COMMANDS = {
	lotus: { cli: 'lotus', wallet: 'lotus wallet', list: 'list', send: 'lotus send', peers: 'net peers', message: 'chain getmessage' },
	venus: { cli: 'venus', wallet: 'venus wallet', list: 'ls', send: 'venus send', peers: 'swarm peers', message: 'chain get-message' },
	forest: { cli: 'forest-cli', wallet: 'forest-wallet --remote-wallet', list: 'list', send: 'forest-wallet --remote-wallet send', peers: 'net peers', message: 'chain message -c' },
} as const;

/** How a fix names one miner program. Each program's folder supplies this. */
export interface SoftwareTexts {
	readonly name: string;
	/** The command that replaces the miner's control addresses with these. */
	controlCommand(miner: string, addresses: string): string;
	/** How to give it back a storage path. `path` is quoted for the shell. */
	attachAdvice(path: string): string;
	/** How to check that it mines. */
	miningAdvice(miner: string): string;
	/** `storage.proxy` can read sectors through it. */
	readonly canProxy: boolean;
	/** What can go wrong if the mesh borrows its key. Absent if it leaves its nonces to the full node. */
	readonly nonceRisk?: string;
}

/** Takes the place of a command that depends on the miner software. */
export const UNKNOWN_SOFTWARE =
	'The mesh does not know which miner software you run, so it cannot print its commands. `poster-node doctor` says how to record it.';

/** The options of [storage] that lead to sectors, and where each has its list. */
export const PATH_LISTS = {
	paths: 'storage.paths',
	lotus_storage: 'the storage.json that the setting storage.lotus_storage names',
	lotus_miner: 'the miner that the setting storage.lotus_miner names',
	damocles_config: 'the sector-manager.cfg that the setting storage.damocles_config names',
	proxy: 'the miner that the setting storage.proxy names',
} as const;
export type PathList = keyof typeof PATH_LISTS;

/** A missing field is unknown. A full node then gets the commands of Lotus, and the miner software gets none. */
export interface Setup {
	readonly fullNode?: FullNodeProgram | undefined;
	readonly software?: SoftwareTexts | undefined;
	readonly pathLists?: readonly PathList[] | undefined;
}

/** The facts of an alarm that select a command. The alarm's advice says what to do, and its step says how. */
export type Step = {
	step?: keyof ReturnType<typeof stepTexts>;
	/** The account or message that the step concerns. For `control`, the miner's new control addresses, with spaces between them. */
	target?: string;
	amountFil?: string;
};

/** `nonce` is that of a waiting message, and `next` is the nonce that the chain expects. */
type StepFacts = Omit<Step, 'step'> & { readonly miner?: string; readonly nonce?: number; readonly next?: number };

/** The text of every step. The caller picks one, so the others may lack their facts. */
function stepTexts(facts: StepFacts, { fullNode = 'lotus', software, pathLists = [] }: Setup) {
	const { target, amountFil, miner = '', nonce, next } = facts;
	const { cli, wallet, list, send, peers, message } = FULL_NODE_COMMANDS[fullNode];
	const messageArgs = fullNode === 'forest' ? `--from ${target} --nonce ${nonce}` : `${target} ${nonce}`;
	// Without a limit, Lotus and Forest spend at most their default of 0.07 FIL. That of Venus is 10 FIL.
	const feeFlag = amountFil !== undefined && fullNode !== 'venus' ? `--fee-limit ${amountFil} ` : '';
	const replace = `\`${cli} mpool replace --auto ${feeFlag}${messageArgs}\``;
	const fill =
		fullNode === 'forest'
			? `${cli} mpool nonce-fix --addr ${target} --auto`
			: `${send} --from ${target} --nonce ${next} ${target} 0`;
	const lists = pathLists.map((name) => PATH_LISTS[name]).join(' and ');
	const paths = `The paths are listed in ${lists || 'the [storage] section'}.`;
	const proxyHint =
		software?.canProxy === false || pathLists.includes('proxy')
			? ''
			: ' Or read them through your miner software: set storage.proxy and restart the node (docs/adapters.md#sectors).';
	return {
		sync: `\`${cli} sync status\` shows whether the full node is in sync.`,
		peers: `\`${cli} ${peers}\` lists the full node's peers.`,
		pending: `\`${cli} mpool pending ${target ? `--from ${target}` : '--local'}\` lists the waiting messages.`,
		message: `\`${cli} ${message} ${target}\` shows the message.`,
		replace: `${replace} on the full node raises the fee.`,
		'import-and-replace': `This node signs with a key file, so ${replace} works only after \`${wallet} import\` of that file.`,
		send: `\`${send} ${target} ${amountFil}\` sends the funds.`,
		'fill-nonce': `\`${fill}\` does that.`,
		keys: `\`${wallet} ${list}\` lists the full node's keys.`,
		export: `\`${wallet} export ${target}\` prints the private key, on the machine that has it.`,
		import: `\`${wallet} export ${target}\` prints the private key on the machine that has it, and \`${wallet} import\` adds it. Keep it out of chats and logs.`,
		control: software
			? `\`${software.controlCommand(miner, target ?? '')}\` adds it. It needs the owner's key and replaces the whole list, so it names the present control addresses too.`
			: `Set the control addresses of ${miner} to ${target}, which keeps the others. ${UNKNOWN_SOFTWARE}`,
		attach: software ? software.attachAdvice(shellCommand([target ?? ''])) : UNKNOWN_SOFTWARE,
		paths,
		unseen: `${paths} If the sectors are on another machine, your miner software may still prove them. To check them, run a storage node there.${proxyHint}`,
	};
}

/** The advice, followed by its step. The step of a later release is left out. */
export function adviceOf(facts: Step & StepFacts & { readonly advice?: string | undefined }, setup: Setup): string {
	const step = facts.step && stepTexts(facts, setup)[facts.step];
	// The advice of the Rust worker is a lowercase phrase, which needs a capital and a full stop.
	const capitalized = facts.advice?.replace(/^[a-z](?=[a-z]+ )/, (letter) => letter.toUpperCase());
	const sentence = capitalized?.replace(/[\w)]$/, '$&.');
	return [sentence, step].filter(Boolean).join(' ');
}

/** The command that prints a token. */
export function tokenCommand(program: FullNodeProgram | undefined, permission: string): string {
	const { cli } = FULL_NODE_COMMANDS[program ?? 'lotus'];
	return program === 'venus' ? 'cat ~/.venus/token' : `${cli} auth create-token --perm ${permission}`;
}

/**
 * How to replace a refused token. `file` is quoted for the shell. `program` is undefined if the full node has never
 * accepted a token, because the node could not ask which program it is.
 */
export function tokenAdvice(program: FullNodeProgram | undefined, permission: string, file?: string): string {
	const print = tokenCommand(program, permission);
	const save = file
		? `If the full node is on the same machine, run \`${print} > ${file}\` and \`chmod 600 ${file}\`. Otherwise get the token on its machine, and copy it into that file. poster-node needs no restart.`
		: `Save the output of \`${print}\` in a file, name it as token_file under [chain], and run \`poster-node reload\`.`;
	const notes = {
		lotus: '',
		venus: ' Venus replaces this token at every start.',
		forest: ' The token expires after two months, unless you add --expire-in.',
	};
	return save + (program ? notes[program] : ' For Venus and Forest, see docs/alarms.md#chain-permission.');
}
