import assert from 'node:assert/strict';
import { test } from 'node:test';
import { program } from '../../../src/cli/program.ts';
import { tokenAdvice } from '../../../src/domain/monitoring/setup.ts';
import { bodyLines, forService, notificationText } from '../../../src/node/monitoring/notifications/notification.ts';
import { withSudo, withSudoIn } from '../../../src/text/sudo.ts';
import { cliWith } from '../../support/cli.ts';

test('every command that reads a home gets sudo, once', () => {
	const withoutHome = ['demo', 'devnet', 'ext-prover'];
	for (const command of program().commands) {
		const line = `poster-node ${command.name()}`;
		const expected = withoutHome.includes(command.name()) ? line : `sudo ${line}`;
		assert.equal(withSudo(withSudo(`Run \`${line}\`.`)), `Run \`${expected}\`.`);
	}
});

test('sudo goes before commands, but not into sentences or shown files', () => {
	const text = 'Next:\n  poster-node start\nTo undo: poster-node mode f01000 shadow && poster-node reload';
	assert.equal(withSudo(text), text.replaceAll('poster-node', 'sudo poster-node'));
	for (const same of [
		'Start the poster-node service.',
		'poster-node needs it.',
		'# Written by `poster-node service`.',
	]) {
		assert.equal(withSudo(same), same);
	}
	const { fixes } = withSudoIn({ fixes: [tokenAdvice('lotus', 'sign', '/var/lib/poster-node/token')] });
	assert.match(fixes[0], /sign \| sudo tee \S+token >\/dev\/null` and `sudo chmod 600 /);
});

test("a service's notification has sudo in its fix and in the lines that the text adds", () => {
	const fix = 'Run `poster-node doctor`.';
	const about = { code: 'storage-unavailable', subject: '/a', summary: 'A path is down', detail: '', nodes: ['s1'] };
	const incident = {
		...about,
		component: 'path',
		id: 'a'.repeat(16),
		severity: 'critical',
		endangers: ['f01000'],
		fix,
	};
	for (const status of ['firing', 'resolved']) {
		const notification = forService({ status, incident });
		assert.match(notificationText(notification), /`sudo poster-node (alerts ack|status)/);
		assert.doesNotMatch([notificationText(notification), ...bodyLines(notification)].join(), /`poster-node/);
	}
});

test('a command under sudo prints commands with sudo', { skip: process.getuid() !== 0 && 'needs root' }, async () => {
	const advice = async (env) => (await cliWith(env, 'status', '--home', '/nonexistent')).stderr;
	assert.match(await advice({ SUDO_USER: 'nobody' }), /`sudo poster-node init/);
	assert.match(await advice({}), /`poster-node init/);
});
