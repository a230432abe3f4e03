/** Every command that we print for Lotus, Curio or Damocles must work when it is pasted. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { adviceOf, tokenAdvice } from '../../../src/domain/monitoring/setup.ts';
import { withLogin } from '../../../src/node/programs/curio/login.ts';
import { type Found, faultOf, findCommands, startsLikeCommand } from '../../support/program-commands.ts';
import { sources } from '../architecture/sources.ts';

const repository = join(import.meta.dirname, '../../..');

function assertAllWork(byPlace: readonly (readonly [string, Found[]])[], atLeast: number): void {
	const all = byPlace.flatMap(([place, found]) => found.map((one) => ({ place, ...one, fault: faultOf(one) })));
	assert.deepEqual(
		all.filter(({ fault }) => fault).map(({ place, command, fault }) => `${place}: \`${command}\`: ${fault}`),
		[],
	);
	assert.ok(all.length >= atLeast, `only ${all.length} commands were found`);
}

/** A sentence can begin with "lotus-miner", but not with "lotus" or "curio", which prose writes with a capital. */
function isCommand({ command }: Found, isQuoted: boolean): boolean {
	return isQuoted || /^\w+ /.test(command) || startsLikeCommand(command);
}

test('a wrong name, a misplaced flag and a missing part are each found', () => {
	for (const [command, fault] of [
		['curio uncordon', /curio uncordon is not in/],
		['curio config get base', /database login/],
		[withLogin('curio cli uncordon --machine host:12300'), /uncordon has no flag --machine/],
		['sptool actor control set --really-do-it f3a', /sptool needs --actor/],
		['lotus auth create-token --perm', /needs a value/],
		['lotus send f3a 1 --from f3b', /--from follows an argument/],
		['lotus-miner storage find', /needs SECTOR/],
	] as const) {
		assert.match(faultOf(findCommands(`Run \`${command}\`.`)[0]), fault);
	}
});

test('the commands in the manual and the example files work', () => {
	const files = globSync(['README.md', 'docs/**/*.md', 'bootstrap/**/*.{md,toml,yaml}'], { cwd: repository });
	const found = files.map((file) => {
		const all = findCommands(readFileSync(join(repository, file), 'utf8'));
		return [file, all.filter((one) => isCommand(one, one.before.endsWith('`')))] as const;
	});
	assertAllWork(found, 40);
});

test('the commands in the messages work', () => {
	const found = [...sources].map(([file, source]) => {
		const text = source
			// This table has only the first words. The next test checks the commands that are made from it.
			.replace(/const FULL_NODE_COMMANDS = .*?as const/s, '')
			.replace(/\$\{withLogin\(['`](.*?)['`]\)\}/g, (_, command) => withLogin(command))
			.replace(/withLogin\(['`](.*?)['`]\)/g, (_, command) => withLogin(command))
			.replace(/\$\{[^{}`]*\}/g, 'VALUE');
		// A backtick can also open a template literal.
		const isQuoted = ({ before }: Found): boolean => /(\\|'|[\w.] )`$/.test(before) && !before.endsWith('return `');
		return [file, findCommands(text).filter((one) => isCommand(one, isQuoted(one)))] as const;
	});
	assertAllWork(found, 30);
});

test("the commands that an alarm puts together for Lotus's daemon work", () => {
	const facts = { miner: 'f01000', target: 'f3a', amountFil: '1', nonce: 4, next: 5 };
	const steps = ['sync', 'peers', 'pending', 'message', 'replace', 'send', 'fill-nonce', 'keys', 'export', 'import'];
	const texts = [
		...steps.map((step) => adviceOf({ ...facts, step }, {})),
		adviceOf({ step: 'pending' }, {}),
		tokenAdvice('lotus', 'write', 'chain-token'),
	];
	assertAllWork([['alarms', texts.flatMap(findCommands)]], texts.length);
});
