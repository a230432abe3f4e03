/** Starts the homes that have stored receipts, and reads what their webhook gets after the upgrade. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RELEASES } from '../support/release.ts';
import { eventually, unpackHome, useRecordedWebhook } from '../support/stored-home.ts';
import { LONG } from '../support/sweep.ts';

const LATEST_FIRST = RELEASES.filter((release) => 'receipts' in release.read('home')).reverse();

for (const release of LATEST_FIRST) {
	test(`what ${release.name} has sent is resolved when it ends, and repeated only if it grows`, LONG, async (t) => {
		const home = await unpackHome(t, release);
		const { open, ended, grown, failed } = home.stored.receipts;
		const sent = (status) => home.receiver.requests.map(({ body }) => body).filter((body) => body.status === status);
		await useRecordedWebhook(t, home);
		await home.start();

		await eventually('the ended incident is resolved', async () => sent('resolved').some(({ id }) => id === ended.id));
		if (grown !== undefined) {
			const find = () => sent('firing').find(({ code, subject }) => code === grown.code && subject === grown.subject);
			await eventually('the grown harm is sent', async () => find() !== undefined);
			if (grown.severity !== undefined) assert.equal(find().severity, grown.severity);
		}
		if (failed !== undefined) {
			await eventually('the failure of monitoring is resolved', async () =>
				sent('resolved').some(({ id }) => id === failed.id),
			);
		}
		for (const labels of home.stored.alertmanager ?? []) {
			const alerts = () => home.receiver.requests.flatMap(({ body }) => (Array.isArray(body) ? body : []));
			const find = () => alerts().find((alert) => alert.labels.id === labels.id);
			await eventually('Alertmanager gets the update', async () => find() !== undefined);
			assert.partialDeepStrictEqual(find().labels, labels);
		}
		assert.deepEqual(
			sent('firing').filter(({ id }) => open.includes(id)),
			[],
		);
	});
}
