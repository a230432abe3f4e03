/** Child processes that run the fake workers and provers. */
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { NativeChild } from '../../../../src/io/native/worker/native-child.ts';
import { memoryLog } from '../../../support/memory-log.ts';
import { systemClock } from '../../../support/system-clock.ts';
import { temporaryFolder } from '../../../support/temporary-folder.ts';

export const FAKES = join(import.meta.dirname, '../../../support/fakes');
export const WORKER = join(FAKES, 'native-worker.ts');
const root = temporaryFolder('poster-children-');

/** A child with its own log and scratch folder. The caller closes it. */
export function fakeChild(command: readonly string[], clock = systemClock, options = {}) {
	const log = memoryLog();
	const scratch = join(root, randomUUID());
	const child = new NativeChild({ clock, log }, { command, env: process.env, scratch, nice: 10, ...options });
	return { child, log, scratch };
}
