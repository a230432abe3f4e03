import { mkdtempSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, type TestContext } from 'node:test';

/** Creates an empty folder, and removes it after the test `t`. Without `t`, it lasts until all tests have run. */
export function temporaryFolder(prefix: string, t?: TestContext): string {
	const folder = mkdtempSync(join(tmpdir(), prefix));
	const remove = () => rm(folder, { recursive: true, force: true });
	if (t === undefined) after(remove);
	else t.after(remove);
	return folder;
}
