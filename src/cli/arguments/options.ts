/** The options that commands share, and parsers for their values. Commander adds the option's name to their errors. */
import { existsSync, globSync } from 'node:fs';
import { type Command, type CommandOptions, InvalidArgumentError, Option } from 'commander';
import { normalizeAddress, parseAddress } from '../../codec/chain/address.ts';
import { networkName } from '../../domain/chain/network.ts';
import { isPosterError } from '../../domain/errors.ts';
import type { ActorId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import { ROLES, type Role } from '../../domain/roster.ts';
import {
	badValue,
	findChoice,
	parseChoice,
	parseDuration,
	parseList,
	parseMiner,
	parseSectorSize,
	parseSize,
	unquote,
} from '../../input/values.ts';
import {
	parseListenAddress,
	parseMinerList,
	parseParameterSource,
	parsePath,
	parsePeerAddress,
	parseWallet,
	personalHome,
} from '../../node/entry/home.ts';

/** Upper bound for deadline indexes, partition indexes and ports. */
export const MAX_INDEX = 0xffff;

const NAME = /^[A-Za-z0-9][A-Za-z0-9._-]*$/;

/** Declares a command that takes --home and --json. Each example omits the program's name. */
export function command(
	parent: Command,
	usage: string,
	description: string,
	examples: readonly string[] = [],
	options: CommandOptions = {},
): Command {
	const added = parent.command(usage, options).description(description).addOption(homeOption()).addOption(jsonOption());
	const heading = examples.length === 1 ? '\nExample:' : '\nExamples:';
	return examples.length === 0 ? added : added.addHelpText('after', [heading, ...examples].join('\n  poster-node '));
}

/** Declares the subcommand `show`, which also runs if no subcommand is named. */
export function showCommand(parent: Command, description: string, examples?: readonly string[]): Command {
	return command(parent, 'show', description, examples, { isDefault: true });
}

/** Declares a command that signs with an operator key. */
export function signingCommand(...declaration: Parameters<typeof command>): Command {
	const help = 'sign with this key (default: operator.key in the home)';
	return command(...declaration).option('--operator-key <file>', help, pathText);
}

/** `chooseHome` replaces the default before the command runs. */
export function homeOption(): Option {
	return new Option('--home <dir>', 'node home directory')
		.argParser(pathText)
		.default(personalHome(), "~/.poster-node, or the service's");
}

export function forceOption(): Option {
	return new Option('--force', 'proceed even if that costs sectors');
}

export function jsonOption(): Option {
	return new Option('--json', 'print the result as JSON');
}

/** The default help is that of a command that runs with `forMiners`. */
export function minersOption(help = 'miners, or "all" (required if the roster has several)'): Option {
	return new Option('--miner <list>', help).argParser(minerList);
}

/** For a command that takes one miner, although `--miner` is parsed as a list. */
export function oneMiner(command: Command): ActorId | undefined {
	const miners: readonly ActorId[] | undefined = command.optsWithGlobals()['miner'];
	if (miners !== undefined && miners.length !== 1) command.error('error: --miner takes one miner here');
	return miners?.[0];
}

/** Adds the flags with which a report shows details instead of a summary of several miners. */
export function withScope(command: Command, minerHelp = 'show the details of these miners'): Command {
	return command
		.addOption(minersOption(`${minerHelp}, such as f01000,f01001`))
		.option('--all', 'show the details of every miner');
}

export function kindOption(what = 'kind of PoSt'): Option {
	return new Option('--kind <kind>', what).choices(['window', 'winning', 'both']);
}

/** Adapts a shared parser to Commander. */
export function flag<T>(parse: (text: string) => T): (text: string) => T {
	return (text) => {
		try {
			return parse(text);
		} catch (error) {
			if (!isPosterError(error, 'bad-value')) throw error;
			throw new InvalidArgumentError(`${error.message.replace(/^./, (first) => first.toUpperCase())}.`);
		}
	};
}

/** A flag that can be repeated and that takes comma lists. */
export function listFlag<T>(
	parse: (text: string) => T,
	split: (text: string) => string[] = parseList,
): (text: string, before?: readonly T[]) => readonly T[] {
	return (text, before = []) => {
		const items = split(text);
		// An empty value gets the item's own error.
		return [...before, ...(items.length === 0 ? [''] : items).map(flag(parse))];
	};
}

export function oneOf<T extends string>(choices: readonly T[]): (text: string) => T {
	return flag((text) => parseChoice(text, choices));
}

/** Makes every option with `choices` accept any letter case. */
export function relaxChoices({ options, commands }: Command): void {
	for (const option of options) {
		const { argChoices } = option;
		const parse = option.parseArg?.bind(option);
		if (argChoices === undefined || parse === undefined) continue;
		option.argParser((text, before) => parse(findChoice(text, argChoices) ?? text, before));
	}
	commands.forEach(relaxChoices);
}

export function count(min: number, max: number): (text: string) => number {
	return (text) => {
		const digits = unquote(text).replace(/(?<=\d)_(?=\d)/g, '');
		const value = Number(digits);
		if (!/^\d+$/.test(digits) || value < min || value > max) {
			throw new InvalidArgumentError(`Expected an integer from ${min} to ${max}.`);
		}
		return value;
	};
}

/** For a flag whose name ends in `-ms`. It also takes a unit, as in `15s`. */
export function milliseconds(min: number, max: number): (text: string) => number {
	return flag((text) => {
		const ms = parseDuration(text, 'ms');
		if (ms < min || ms > max) throw badValue(`expected a duration from ${min}ms to ${max / 1000}s`);
		return ms;
	});
}

export function nameText(text: string): string {
	const name = unquote(text);
	if (NAME.test(name) && name.length <= limits.rosterNameChars) return name;
	throw new InvalidArgumentError(
		`Expected 1 to ${limits.rosterNameChars} characters: the letters a to z and A to Z, digits, and after the first one also . - and _.`,
	);
}

export function networkText(text: string): string {
	return networkName(nameText(text));
}

/** Returns the normalized address. Only f1 and f3 addresses can sign. */
export function senderAddress(text: string): string {
	const address = unquote(text).toLowerCase();
	try {
		if ([1, 3].includes(parseAddress(address).protocol)) return normalizeAddress(address);
	} catch (error) {
		if (!isPosterError(error)) throw error;
	}
	throw new InvalidArgumentError('Expected an f1 or f3 address. `lotus wallet list` prints them in full.');
}

export const sizeBytes = flag(parseSize);
export const durationMs = flag(parseDuration);
export const pathText = flag(parsePath);
export const minerId = flag(parseMiner);
export const senders = listFlag(senderAddress);
export const sectorSizes = listFlag(parseSectorSize, (text) => parseList(text, ','));
export const pathList = listFlag(parsePath, splitPaths);
export const sources = listFlag(parseParameterSource, splitPaths);
export const wallets = listFlag(parseWallet, splitPaths);
export const peerAddresses = listFlag(parsePeerAddress);
export const listenAddresses = listFlag(parseListenAddress);

export function minerIds(text: string, before: readonly ActorId[] = []): readonly ActorId[] {
	return [...before, ...flag(parseMinerList)(text)];
}

/** `all` becomes the empty list, which means all miners in a roster. */
export function minerList(text: string, before?: readonly ActorId[]): readonly ActorId[] {
	return findChoice(text, ['all']) === undefined ? minerIds(text, before) : [];
}

export function roleList(text: string, before?: readonly Role[]): readonly Role[] {
	return findChoice(text, ['all']) === undefined ? listFlag(oneOf(ROLES))(text, before) : ROLES;
}

/** The name of an existing directory can contain a comma. */
function splitPaths(text: string): string[] {
	return existsSync(text) ? [text] : parseList(text, ',').flatMap(expandPattern);
}

/**
 * The shell leaves a pattern as it is in `--storage=/mnt/data*`, and if only root can list the directory. Without a
 * match it stays, so that the error about the missing path quotes it.
 */
function expandPattern(path: string): string[] {
	const matches = /[*?[]/.test(path) && !existsSync(path) ? globSync(path).sort() : [];
	return matches.length === 0 ? [path] : matches;
}
