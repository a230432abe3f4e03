/** Parsers for command line values. Commander adds the option's name to their errors. */
import { InvalidArgumentError, Option } from 'commander';
import { actorIdOfAddress, normalizeAddress, parseAddress } from '../codec/address.ts';
import { isPosterError } from '../domain/errors.ts';
import type { ActorId } from '../domain/ids.ts';
import { canonicalNetwork } from '../domain/network.ts';
import { SECTOR_SIZES, type SectorSizeName } from '../domain/parameters.ts';
import { ROLES, type Role } from '../domain/roster.ts';
import { isParameterSource } from '../node/config/fields.ts';
import { defaultHome } from '../node/home/home.ts';

/** Upper bound for deadline indexes, partition indexes and ports. */
export const MAX_INDEX = 0xffff;

const NAME = /^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/;

export function homeOption(): Option {
	return new Option('--home <dir>', 'node home directory').argParser(pathText).default(defaultHome(), '~/.poster-node');
}

export function jsonOption(): Option {
	return new Option('--json', 'print the result as JSON');
}

export function count(min: number, max: number): (text: string) => number {
	return (text) => {
		const value = Number(text);
		if (!/^\d+$/.test(text) || value < min || value > max) {
			throw new InvalidArgumentError(`Expected an integer from ${min} to ${max}.`);
		}
		return value;
	};
}

export function nameText(text: string): string {
	if (!NAME.test(text))
		throw new InvalidArgumentError('Expected 1 to 63 letters, digits, dots, dashes or underscores.');
	return text;
}

export function networkText(text: string): string {
	return canonicalNetwork(nameText(text));
}

/** Rejects an empty path, as from an unset shell variable. It would resolve to the working directory. */
export function pathText(text: string): string {
	if (text === '') throw new InvalidArgumentError('The path is empty.');
	return text;
}

export function minerId(text: string): ActorId {
	return addressed('Expected a miner address such as f01000.', () => actorIdOfAddress(text));
}

/** Repeatable. */
export function minerIds(text: string, before: readonly ActorId[] = []): readonly ActorId[] {
	return [...before, minerId(text)];
}

/** Returns the normalized address. Only f1 and f3 addresses can sign. */
export function senderAddress(text: string): string {
	const message = 'Expected an f1 or f3 address.';
	return addressed(message, () => {
		const { protocol } = parseAddress(text);
		if (protocol !== 1 && protocol !== 3) throw new InvalidArgumentError(message);
		return normalizeAddress(text);
	});
}

/** Repeatable. */
export function senders(text: string, before: readonly string[] = []): readonly string[] {
	return [...before, senderAddress(text)];
}

/** `all` becomes the empty list, which means all miners in a roster. */
export function minerList(text: string): readonly ActorId[] {
	if (text === 'all') return [];
	return text.split(',').map((item) => minerId(item.trim()));
}

export function roleList(text: string): readonly Role[] {
	return text.split(',').map((item) => {
		const role = ROLES.find((known) => known === item.trim());
		if (role === undefined) throw new InvalidArgumentError(`Roles are ${ROLES.join(', ')}, separated by commas.`);
		return role;
	});
}

export function kindOption(what = 'kind of PoSt'): Option {
	return new Option('--kind <kind>', what).choices(['window', 'winning', 'both']);
}

/** Repeatable. */
export function sectorSizes(text: string, before: readonly SectorSizeName[] = []): readonly SectorSizeName[] {
	const size = SECTOR_SIZES.find((name) => name === text);
	if (size === undefined) throw new InvalidArgumentError(`Sector sizes are ${SECTOR_SIZES.join(', ')}.`);
	return [...before, size];
}

export function texts(text: string, before: readonly string[] = []): readonly string[] {
	return [...before, text];
}

/** Repeatable. */
export function sources(text: string, before: readonly string[] = []): readonly string[] {
	if (!isParameterSource(text)) throw new InvalidArgumentError('Expected a directory or an http(s) URL.');
	return [...before, text];
}

function addressed<T>(message: string, run: () => T): T {
	try {
		return run();
	} catch (error) {
		if (isPosterError(error)) throw new InvalidArgumentError(message);
		throw error;
	}
}
