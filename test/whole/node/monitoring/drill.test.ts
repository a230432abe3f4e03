/**
 * The drill breaks a mesh in an ordinary way, and does what the notification says. test/sim/whole/drill/trial.ts has its
 * rules. To add a case, add an entry in test/sim/whole/drill/cases.
 */
import { test } from 'node:test';
import { CASES } from '../../../sim/whole/drill/cases/index.ts';
import { LEAN } from '../../../sim/whole/drill/layouts.ts';
import { Trial } from '../../../sim/whole/drill/trial.ts';
import { World } from '../../../sim/whole/world.ts';
import { LONG } from '../../../support/sweep.ts';

const SAMPLE = ['disk-unmounted', 'sender-empty', 'lotus-miner-gone'];

for (const [name, each] of Object.entries(CASES)) {
	const rule = 'inject' in each ? 'is named in time, and its fix works' : 'notifies nobody';
	test(`${name} ${rule}`, SAMPLE.includes(name) ? {} : LONG, async () => {
		using world = await World.start(each.layout ?? LEAN);
		await new Trial(world).run(each);
	});
}
