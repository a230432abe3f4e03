/** The mesh cannot see the repair of a fault that no probe shows. */
import assert from 'node:assert/strict';
import { openAt } from './oracle.ts';
import type { World } from './world.ts';

/** Types the command with which the operator reports that repair, if an open message names it. Returns true if so. */
export async function endDoubt({ notifications, running }: World): Promise<boolean> {
	const advice = /end this alarm with `poster-node sectors forget`/;
	if (!openAt(notifications).some(({ text }) => advice.test(text))) return false;
	const { code, stderr } = await running[0].cli('sectors', 'forget');
	assert.equal(code, 0, stderr);
	return true;
}
