/** The codes of each release still exist. Scripts and alert rules match on them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EXIT, exitCodeOf } from '../../../src/cli/process/exit.ts';
import { DECISION_NAMES } from '../../../src/core/api/decisions.ts';
import { PosterError } from '../../../src/domain/errors.ts';
import { WAIT_REASONS } from '../../../src/domain/wait-reasons.ts';
import { DOUBTS } from '../../../src/node/monitoring/verdict/path/evidence.ts';
import { RELEASES } from '../../support/release.ts';
import { alarmCodes, literalsIn, sourceOf } from './source.ts';

for (const release of RELEASES.filter((one) => one.has('codes'))) {
	const codes = release.read('codes');

	test(`the alarms, verdict causes, reasons and decisions of ${release.name} exist`, () => {
		release.assertKept('alarms', codes.alarms, alarmCodes());
		release.assertKept('verdict causes', codes.verdictCauses, ['cause', ...DOUBTS]);
		release.assertKept('reasons not to claim', codes.whyNotUs, Object.keys(WAIT_REASONS));
		release.assertKept('reasons not to send', codes.whyNoMessage, literalsIn(sourceOf('src/core/**/*.ts')));
		release.assertKept('decisions', codes.decisions, DECISION_NAMES);
		if (codes.meshWaits === undefined) return;
		const waits = literalsIn(sourceOf('src/node/operations/control/*.ts'));
		release.assertKept('reasons why the mesh waits', codes.meshWaits, waits);
	});

	test(`the documented errors of ${release.name} exist and keep their exit codes`, () => {
		const errors = Object.keys(codes.errors);
		release.assertKept('errors', errors, literalsIn(sourceOf('src/**/*.ts')));
		assert.partialDeepStrictEqual(EXIT, codes.exit);
		assert.deepEqual(
			Object.fromEntries(errors.map((code) => [code, exitCodeOf(new PosterError(code, ''))])),
			codes.errors,
		);
	});
}
