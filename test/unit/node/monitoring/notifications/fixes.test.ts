/** An operator must be able to run each fix as it is printed. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { program } from '../../../../../src/cli/program.ts';
import { ALARMS } from '../../../../../src/domain/monitoring/alarms.ts';
import { incidentsOf } from '../../../../../src/node/monitoring/alarms/describe.ts';
import { PROGRAMS } from '../../../../../src/node/programs/index.ts';

const repository = join(import.meta.dirname, '../../../../..');
const partition = { miner: 'f01000', deadline: 7, partition: 0 };
/** The facts that the fixes use, as their raisers give them. */
const FACTS = { ...partition, node: 'b', work: 'ab'.repeat(32), advice: 'Run `poster-node status`.' };

/** Returns what keeps a command from running as it is. */
function complaint(command) {
	const placeholder = /(?<![\w=$/.-])[A-Z]+(?![\w=])|[{<]\w+[>}]/.exec(command);
	if (placeholder) return `has the placeholder ${placeholder[0]}`;
	const [name, ...words] = command.split(/\s+/);
	if (name !== 'poster-node') return undefined;
	let found = program();
	const sub = () => found.commands.find((one) => one.name() === words[0]);
	for (; sub(); words.shift()) found = sub();
	if (found.parent === null) return 'is no command';
	const flags = words.filter((word) => word.startsWith('--'));
	const unknown = flags.find((flag) => !found.options.some(({ long }) => long === flag));
	if (unknown) return `has no option ${unknown}`;
	const missing = found.options.find(({ mandatory, long }) => mandatory && !flags.includes(long));
	if (missing) return `lacks ${missing.long}`;
	const given = words.includes(flags[0]) ? words.indexOf(flags[0]) : words.length;
	return given < found.registeredArguments.filter(({ required }) => required).length ? 'lacks an argument' : undefined;
}

const complaints = (where, commands) =>
	commands.flatMap((command) => (complaint(command) ? `${where}: \`${command}\` ${complaint(command)}` : []));

test('the check finds placeholders and incomplete commands', () => {
	for (const command of [
		'poster-node roster remove NAME',
		'poster-node roster remove',
		'lotus send {sender} 1',
		'poster-node check',
	]) {
		assert.ok(complaint(command), command);
	}
});

test("every alarm's fix holds a command with the real names", () => {
	const wrong = Object.keys(ALARMS).flatMap((code) => {
		const [{ fix }] = incidentsOf([{ code, subject: 'f01000', facts: FACTS }], 'a', String, 0);
		const commands = [...fix.matchAll(/`([^`]+)`/g)].map(([, command]) => command);
		return commands.length === 0 || /[{}]|undefined/.test(fix) ? `${code}: ${fix}` : complaints(code, commands);
	});
	assert.deepEqual(wrong, []);
});

test('the commands in the advice of alarms have no placeholders', () => {
	const raisesAlarms = /domain\/alarms\.ts|SenderFault|alarms\.(raise|replace)|raise\w*Alarm\(|from '\.\/step\.ts'/;
	const sources = globSync('src/{core,node}/**/*.ts', { cwd: repository })
		.map((file) => [file, readFileSync(join(repository, file), 'utf8')])
		.filter(([file, source]) => raisesAlarms.test(source) || /\/verdict\/|\/advice\.ts$|\/problems\.ts$/.test(file));
	assert.ok(sources.length > 20);
	const wrong = sources.flatMap(([file, source]) => {
		const code = source.replace(/\/\*\*[\s\S]*?\*\/|^\s*\/\/.*/gm, '').replace(/\$\{(?:[^{}]|\{[^{}]*\})*\}/g, 'x');
		const commands = [
			...code.matchAll(/`((?:poster-node|lotus|lotus-miner|chmod|chown|mkdir|df|ls|mount) [^`\\\n]+)\\?`/g),
		];
		return complaints(
			file,
			commands.map(([, command]) => command),
		);
	});
	assert.deepEqual(wrong, []);
});

test('no fix names Lotus or storage.paths in a setup that has neither', () => {
	const steps = [undefined, 'sync', 'peers', 'pending', 'replace', 'send', 'keys', 'import', 'control', 'paths'];
	for (const fullNode of ['venus', 'forest']) {
		const setupOf = () => ({ fullNode, software: PROGRAMS.damocles, pathLists: ['damocles_config'] });
		for (const code of Object.keys(ALARMS)) {
			for (const step of steps) {
				const facts = { ...FACTS, step, target: 'f1a', amountFil: '1', nonce: 2 };
				const [{ fix }] = incidentsOf([{ code, subject: 'f01000', facts }], 'a', String, 0, setupOf);
				assert.doesNotMatch(fix, /lotus|storage\.paths|undefined/i, code);
			}
		}
	}
});

test('a fix for a fallback names the commands of that full node', () => {
	const alarm = { code: 'full-nodes-disagree', subject: 'ws://b', facts: { advice: 'Resync it.', program: 'forest' } };
	const [{ fix }] = incidentsOf([alarm], 'a', String, 0, () => ({ fullNode: 'lotus' }));
	assert.match(fix, /`forest-cli sync status`/);
});

test('a name in a command is quoted', () => {
	const [{ fix }] = incidentsOf([{ code: 'member-down', subject: 'rack 1', facts: {} }], 'a', String, 0);
	assert.match(fix, /`poster-node roster remove 'rack 1'`/);
});

test('a lack of capacity is described in a sentence', () => {
	const facts = { close: 465, items: 3, slots: 1, neededMs: 2_400_000, leftMs: 1_200_000 };
	const [{ detail }] = incidentsOf([{ code: 'infeasible', subject: 'capacity', facts }], 'a', String, 0);
	assert.equal(
		detail,
		'3 partitions must be proven before epoch 465. That takes 40 min, with 20 min left and 1 slot in service.',
	);
});
