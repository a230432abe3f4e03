import { test } from 'node:test';
import { playSite, siteLayout } from '../../sim/whole/site-story.ts';
import { World } from '../../sim/whole/world.ts';

test('a small site pages each of three faults with its power, loses no readable sector, and recovers', async () => {
	using world = await World.create(siteLayout({ members: 8, miners: 2, disks: 3 }, 6_000));
	await playSite(world);
});
