import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { namesIn, page, rowsOf } from '../support/pages.ts';
import { Story } from './story.ts';

const read = (path: string): string => readFileSync(new URL(path, import.meta.url), 'utf8');
const stories = readdirSync(import.meta.dirname).filter((file) => file.endsWith('.story'));
const known = decisions();

function tell(text: string): void {
	const story = new Story();
	story.tell(text);
	story.end();
	for (const { name, reason } of story.world.trace.happenings) {
		// These reasons are the name of a slot, or the code of an outside error.
		if (name === 'prove' || name === 'submission-refused') continue;
		assert.ok(known.has(`${name} ${reason}`), `docs/development/decisions.md lacks ${name} ${reason}`);
	}
}

for (const name of stories) {
	const text = read(name);
	const title = /^# (.+)/.exec(text)?.[1] ?? name;
	test(`${name}: ${title}`, () => tell(text));
}

/** Every documented decision and alarm, alone and with each of its reasons. */
function decisions(): ReadonlySet<string> {
	const known = new Set(['alarm', ...[...page('alarms').matchAll(/^## (.+)$/gm)].map(([, code]) => `alarm ${code}`)]);
	for (const [decision, reasons] of rowsOf(page('development/decisions'), 'What was decided')) {
		const [name = ''] = namesIn(decision);
		for (const told of [name, ...namesIn(reasons).map((reason) => `${name} ${reason}`)]) known.add(told);
	}
	// The reason of `prove` is the slot.
	return known.add('prove slot0').add('prove reserve');
}

test('stories name only documented decisions and reasons', () => {
	const unknown = (text: string): readonly string[] =>
		[...text.matchAll(/^(?:await|never|count) (\S+)(?:.* reason=(\S+))?/gm)]
			.map(([, name, reason]) =>
				reason === undefined ? `${name}` : `${name} ${reason.replace(/^exit-\d+$/, 'exit-N')}`,
			)
			.filter((asked) => !known.has(asked));
	assert.deepEqual(unknown('never clam by=p1\nnever claim by=p1 reason=signed'), ['clam', 'claim signed']);
	for (const name of stories) assert.deepEqual(unknown(read(name)), [], name);
});

test('a story fails on an unknown machine, an unknown filter or an unexpected violation', () => {
	const mesh = 'mesh alpha=chain p1=prover\nawait announce\n';
	tell(`${mesh}never claim by=p1`);
	for (const [line, why] of [
		['never claim by=p2', /no machine is called p2/],
		['never claim form=p1', /unknown filter form=/],
		['forge clone by=p1\nrun 1', /mistakes its previous run for a clone/],
		['breaks L1 nobody claims an open partition', /L1 nobody claims/],
	] as const) {
		assert.throws(() => tell(mesh + line), why, line);
	}
});
