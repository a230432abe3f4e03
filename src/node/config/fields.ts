/** Field types and documentation registries that the sections of the config schema share. */
import { isAbsolute } from 'node:path';
import { multiaddr } from '@multiformats/multiaddr';
import { z } from 'zod';
import { actorId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import { isDialable } from './dialable.ts';

export interface OptionDoc {
	readonly what: string;
	readonly unit: string;
	/** What to consider when changing the option. */
	readonly trade: string;
	/** A TOML value to show when there is no default. */
	readonly example?: string;
}

export interface SectionDoc {
	readonly what: string;
}

export const optionDocs = z.registry<OptionDoc>();
export const sectionDocs = z.registry<SectionDoc>();

export const GIB = 1024 ** 3;
export const MIB = 1024 ** 2;
const MINER = /^[ft]0\d{1,15}$/;

/** Accepts an HTTP gateway or a directory. A URL with another scheme would be mistaken for a directory name. */
export function isParameterSource(text: string): boolean {
	return text !== '' && (!/^[a-z][a-z0-9+.-]*:\/\//i.test(text) || /^https?:\/\//i.test(text));
}

function isMultiaddr(text: string): boolean {
	try {
		return multiaddr(text).getComponents().length > 0;
	} catch (error) {
		if (error instanceof Error) return false;
		throw error;
	}
}

export const path = z.string().min(1, 'must not be empty');
export const address = z
	.string()
	.max(limits.multiaddrChars)
	.refine(isMultiaddr, 'expected a multiaddr such as "/ip4/192.0.2.1/tcp/4101"');
export const dialAddress = address.refine(isDialable, 'must end in /p2p/<full peer id>');
/** Workers run in their own directories, so a relative path would not resolve. */
const program = z
	.string()
	.refine(
		(text) => text !== '' && (isAbsolute(text) || !text.includes('/')),
		'expected an absolute path or a program name in PATH',
	);
export const command = z
	.tuple([program])
	.rest(z.string())
	.refine((words) => words.length <= 64, 'must have at most 64 entries');
export const miner = z
	.string('expected a miner address such as "f01000"')
	.regex(MINER)
	.transform((text) => actorId(Number(text.slice(2))));
