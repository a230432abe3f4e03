/** Temporary homes and a fake node for the tests of this folder. */
import { join } from 'node:path';
import { openHome } from '../../../src/node/base/home/home.ts';
import { readSigningKey } from '../../../src/node/base/home/operator-key-file.ts';
import { loadRoster } from '../../../src/node/base/membership/roster-file.ts';
import { FakeControlSource, serveFakeControl } from '../../support/fakes/control-source.ts';
import { found } from '../../support/founder.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';
import { holder, item, view } from '../../support/views.ts';

export const root = temporaryFolder('poster-cli-');
let homes = 0;

export const address = '/ip4/192.0.2.1/tcp/4101/p2p/12D3KooWBXvQwoQpTCQoSU6VVCpJBZjoxVqPmwwNMjFi2GuFNqn8';
export const newHome = (): string => join(root, `home-${homes++}`);

export async function madeHome(): Promise<string> {
	const home = newHome();
	await found(home, '--name', 'op');
	return home;
}

/** Serves the control API of a fake node in the home. */
export async function fakeNode(
	t: { after(run: () => Promise<void>): void },
	home: string,
): Promise<FakeControlSource & { close(): Promise<void> }> {
	const opened = await openHome(home);
	const source = new FakeControlSource(
		view([item({ holders: [holder()] })]),
		await loadRoster(opened),
		await readSigningKey(opened, {}),
	);
	const server = await serveFakeControl(source, opened.paths.control);
	t.after(() => server.close());
	return Object.assign(source, { close: () => server.close() });
}
