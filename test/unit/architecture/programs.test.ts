/** What we know of one miner program lies in its folder. Shared code asks the interface in programs/common. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { importsOf, sources } from './sources.ts';

const folderOf = (file: string) => /^node\/programs\/(?!common\/)([\w-]+)\//.exec(file)?.[1];

/** The word "lotus" alone also names a full node, so it counts only where it selects a program. */
const NAME =
	/curio|damocles|sptool|lotus[-_ ]?(miner|worker)|(caller|kind|source|attach) [!=]== 'lotus'|PROGRAMS\.lotus/i;
/** Options of the config, whose released names stay. Shared code may read the files and tokens that they name. */
const OPTIONS = /\b(lotus_?(miner|worker)|damocles_?config|curio_?secret_?file)\b/gi;

const EXT_PROVER = 'our commands that Damocles runs';
const PROTOCOL = 'a protocol of external provers, which work beside any program';

/** The places that may name a program, and why. */
const ALLOWED: Readonly<Record<string, string>> = {
	'domain/program-kinds.ts': 'the list of names',
	'node/programs/index.ts': 'the table of programs',
	'node/base/config/': 'declares the released sections and options, and reads the files that they name',
	'cli/program': 'the help and its examples',
	'cli/commands/devnet.ts': 'its released JSON key `attach`',
	'domain/limits/': 'the limits of the adapters, from which the manual is generated',
	'miner-protocols/miner-api.ts': 'a protocol that two programs serve',
	'cli/commands/ext-prover.ts': EXT_PROVER,
	'node/entry/ext-prover.ts': EXT_PROVER,
	'node/entry/routes.ts': EXT_PROVER,
	'node/proving/requests/routes.ts': EXT_PROVER,
	'cli/commands/bench.ts': PROTOCOL,
	'io/native/damocles/': PROTOCOL,
	'node/proving/prover/slot-filters.ts': PROTOCOL,
	'node/proving/workers/external-provers.ts': PROTOCOL,
};

function namesIn(code: string): string[] {
	return code.split('\n').filter((line) => NAME.test(line.replaceAll(OPTIONS, '')));
}

test('only the table of programs and the entry points and routes of `ext-prover` import from the folder of a program', () => {
	const reachesIn = (file: string) => importsOf(file).some((one) => folderOf(one) && folderOf(one) !== folderOf(file));
	assert.deepEqual([...sources.keys()].filter(reachesIn).sort(), [
		'node/entry/ext-prover.ts',
		'node/entry/routes.ts',
		'node/programs/index.ts',
		'node/proving/requests/routes.ts',
	]);
});

test('shared code names no program', () => {
	const naming = [...sources].filter(([file, code]) => folderOf(file) === undefined && namesIn(code).length > 0);
	const places = Object.keys(ALLOWED);
	const others = naming.filter(([file]) => !places.some((place) => file.startsWith(place)));
	assert.deepEqual(
		others.flatMap(([file, code]) => namesIn(code).map((line) => `${file}: ${line.trim()}`)),
		[],
	);
	for (const place of places)
		assert.ok(
			naming.some(([file]) => file.startsWith(place)),
			`${place} needs no exception`,
		);
});
