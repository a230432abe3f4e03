/** A wall clock that was hours ahead and is then corrected must not delay any page. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { limits } from '../../../../../src/domain/limits.ts';
import { AlertsFixture, atRisk, lostDisk } from './fixture.ts';

/** Returns the function that corrects the clock. */
function setAhead({ clock }: AlertsFixture): () => void {
	const wallMs = clock.wallMs.bind(clock);
	clock.wallMs = () => wallMs() + 8 * 3_600_000;
	return () => Object.assign(clock, { wallMs });
}

test('a page that was sent while the clock was ahead delays neither growth nor the repeat', async () => {
	for (const [count, seconds] of [
		[8, 15],
		[2, limits.alertRepeatEpochs + 15],
	]) {
		const fixture = await AlertsFixture.settled();
		const correct = setAhead(fixture);
		fixture.alarms.a = [atRisk(2)];
		await fixture.nextMessages();
		correct();
		fixture.alarms.a = [atRisk(count)];
		assert.deepEqual(await fixture.nextMessages(seconds), ['critical sectors-at-risk']);
	}
});

test('a mute that was typed while the clock was ahead keeps its duration, and so does the next one', async () => {
	const fixture = await AlertsFixture.settled();
	const correct = setAhead(fixture);
	fixture.alarms.disks = [lostDisk()];
	for (const _mute of [1, 2]) {
		fixture.alerts.silences.mute({}, { forMs: 60_000, reason: '', by: 'a' });
		correct();
		assert.deepEqual(await fixture.nextMessages(55), []);
		assert.deepEqual(await fixture.nextMessages(20), ['critical storage-unavailable']);
	}
});
