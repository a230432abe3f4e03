/** Lets a real browser reach the dashboard of a simulated machine, and compares the page with the commands. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { TestContext } from 'node:test';
import { ProcessClock } from '../sim/whole/fakes/time.ts';
import type { Machine } from '../sim/whole/machine.ts';
import { json, run } from '../sim/whole/steps/operator-steps.ts';
import type { World } from '../sim/whole/world.ts';

/** Serves a machine's dashboard on a real port. Virtual time stands still between the changes of `act`. */
export async function tunnel(t: TestContext, world: World, machine: Machine) {
	const target = new URL((await machine.get('/dashboard')).url);
	const from = { host: machine.host, clock: new ProcessClock(world.time) };
	let queue: Promise<unknown> = Promise.resolve();
	const inTurn = <T>(step: () => Promise<T>): Promise<T> => {
		const result = queue.then(step);
		queue = result.catch(() => undefined);
		return result;
	};
	const server = createServer(({ method, url, headers }, response) => {
		const request = { method, headers: headers as never, body: Buffer.alloc(0) };
		inTurn(() => world.time.during(world.web.send(from, new URL(url, target), request))).then(
			({ status, headers: sent, body }) => response.writeHead(status, sent).end(body),
			() => response.destroy(),
		);
	});
	await once(server.listen(0, '127.0.0.1'), 'listening');
	t.after(() => server.close().closeAllConnections());
	// The last epoch lets the node's cached snapshot expire.
	const act = <T>(change: () => Promise<T>) =>
		inTurn(async () => {
			const result = await change();
			await world.epochs(1);
			return result;
		});
	return { url: `http://127.0.0.1:${server.address().port}/${target.hash}`, act };
}

/** Clicks a deadline of the last 24 hours, and returns its panel. */
export async function openPast(page, deadline: number) {
	const strip = page.getByRole('region', { name: 'Last 24 hours' });
	await strip.getByRole('button', { name: `Deadline ${deadline} ·` }).click();
	return strip.getByRole('region', { name: `Deadline ${deadline} of` });
}

/** Waits until the machine knows why the deadline lost sectors. `history` and the page must have that same text. */
export async function assertLossCause({ page, act, world }, machine: Machine, deadline: number, expected: RegExp) {
	const isExplained = (row) => row.kind === 'post' && row.deadline === deadline && (row.cause || row.isDisputed);
	const history = await act(async () => {
		await world.until('the cause', async () => (await json(machine, 'history')).rows.some(isExplained));
		return run(machine, 'history');
	});
	const [, cause] = new RegExp(`deadline ${deadline}, partition 0: (.*)`).exec(history);
	assert.match(cause, expected);
	await (await openPast(page, deadline)).getByText(`Cause: ${cause.replaceAll('`', '')}`).waitFor();
}
