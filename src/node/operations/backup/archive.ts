/**
 * The backup file: gzipped JSON lines. A header comes first and an end mark last, with the home's files and store
 * entries between them. The gzip checksum reveals damage.
 */
import { createReadStream } from 'node:fs';
import { pipeline, type Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { z } from 'zod';
import { parseJson } from '../../../codec/json-read.ts';
import { expected, PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import { fileError } from '../../base/home/files.ts';

export const FORMAT = 'poster-node/backup/1';

const Header = z.object({
	format: z.string().startsWith('poster-node/backup/'),
	id: z.string(),
	name: z.string(),
	version: z.string(),
	createdWallMs: z.int(),
});
export type Header = z.infer<typeof Header>;

/** A path below the home, with `/` between its parts. */
const relativePath = z.string().refine((path) => path.split('/').every((part) => !['', '.', '..'].includes(part)));
const Item = z.union([
	z.object({ file: relativePath, mode: z.int(), data: z.string() }),
	z.object({ key: z.string(), data: z.string() }),
]);
/** `data` is base64. */
export type Item = z.infer<typeof Item>;

export const END = '{"end":true}';

/** Rejects `backup-bad` unless the lines are items followed by the end mark. */
export async function* readItems(lines: AsyncIterable<string>, source: string): AsyncGenerator<Item> {
	let hasEnded = false;
	for await (const line of lines) {
		hasEnded = line === END;
		if (hasEnded) continue;
		const item = Item.safeParse(parseJson(line)).data;
		if (item === undefined) throw damaged(source);
		yield item;
	}
	if (!hasEnded) throw damaged(source);
}

/** Drops a last line without a line break, which is incomplete. */
export async function* linesOf(input: Readable): AsyncGenerator<string, void> {
	let rest = '';
	for await (const text of input.setEncoding('utf8') as AsyncIterable<string>) {
		const [first = '', ...more] = text.split('\n');
		const lines = [rest + first, ...more];
		rest = lines.pop() ?? '';
		yield* lines;
		// No line of a backup is this long.
		if (rest.length > 2 * limits.backupFileBytes) return;
	}
}

export interface Archive extends AsyncDisposable {
	readonly header: Header;
	/** Damage can show as late as after the last item. */
	readonly items: AsyncIterable<Item>;
}

/** Rejects `backup-bad`, `backup-format`, `file-io`. */
export async function openArchive(file: string): Promise<Archive> {
	const lines = unzippedLines(file);
	const close = (): Promise<void> => lines.return().then(() => undefined);
	const header = Header.safeParse(parseJson((await lines.next()).value ?? '')).data;
	if (header?.format === FORMAT) return { header, items: readItems(lines, file), [Symbol.asyncDispose]: close };
	await close();
	if (header === undefined) throw damaged(file);
	throw new PosterError('backup-format', `${file} has a format that this release cannot read`, {
		advice: `Restore it with release ${header.version} or later.`,
	});
}

/** Undefined if the file is not a readable backup. */
export async function headerOf(file: string): Promise<Header | undefined> {
	const opened = await openArchive(file).catch(expected);
	if (opened instanceof Error) return undefined;
	await using archive = opened;
	return archive.header;
}

async function* unzippedLines(file: string): AsyncGenerator<string, void> {
	try {
		// The pipeline's errors also end the last stream.
		yield* linesOf(pipeline(createReadStream(file), createGunzip(), () => undefined));
	} catch (error) {
		throw error instanceof Error && 'syscall' in error ? fileError(file, error) : damaged(file);
	}
}

function damaged(source: string): PosterError {
	return new PosterError('backup-bad', `${source} is damaged, incomplete or not a poster-node backup`, {
		advice: 'Nothing was changed. Use an unaltered file from `poster-node backup`.',
	});
}
