/**
 * Takes the lists of workers that `init` and `doctor` have read with the operator's admin token, and shares them. The
 * node itself never sees that token.
 */
import { join } from 'node:path';
import { z } from 'zod';
import { parseJson } from '../../../../../codec/json-read.ts';
import { expected, isPosterError } from '../../../../../domain/errors.ts';
import type { ActorId } from '../../../../../domain/ids.ts';
import { limits } from '../../../../../domain/limits.ts';
import { minerIds } from '../../../../../domain/roster.ts';
import { serve, withBody } from '../../../../base/control/routes.ts';
import { readSmallFile } from '../../../../base/home/files.ts';
import type { Needs } from '../../../../base/node-base.ts';
import {
	shareWorkers,
	WORKER_LISTS,
	WORKERS_FILE,
	WorkerList,
	workerListOf,
} from '../../../../programs/common/workers.ts';

/** Enough for 40 miners with 2,000 stores each. */
const LISTS_BYTES = 4 * 1024 * 1024;
const Lists = z.array(WorkerList).max(limits.queryItems);

export type ListPorts = Needs<'home' | 'control' | 'log' | 'core' | 'roster' | 'tasks' | 'values'>;

export function takeWorkerLists(ports: ListPorts) {
	const { control, tasks, values } = ports;
	void tasks.run('software-workers', () => shareSavedLists(ports));
	return serve(control, {
		'POST /software/workers': withBody(
			z.object({ lists: Lists }),
			({ lists }) => {
				const known = inRoster(lists, ports);
				for (const list of known) shareWorkers(values, list);
				return { accepted: known.length };
			},
			LISTS_BYTES,
		),
	});
}

function inRoster(lists: readonly WorkerList[], { roster }: ListPorts): WorkerList[] {
	return lists.filter(({ miner }) => minerIds(roster()).includes(miner as ActorId));
}

async function shareSavedLists(ports: ListPorts): Promise<void> {
	const { home, log, core, values } = ports;
	// A statement is renewed only by the run that has published it.
	for (const { author, subject, value } of values.list(WORKER_LISTS))
		if (author === core.self) values.publish(WORKER_LISTS, subject, value);
	const file = join(home.paths.root, WORKERS_FILE);
	const content = await readSmallFile(file, LISTS_BYTES).catch(expected);
	if (content === undefined) return;
	const lists = isPosterError(content) ? undefined : Lists.safeParse(parseJson(content.toString())).data;
	if (lists === undefined) return log.warn({ file }, 'ignored a damaged list of workers; `doctor` reads a new one');
	for (const list of inRoster(lists, ports)) {
		const known = workerListOf(values, list.miner as ActorId);
		if (known === undefined || known.readWallMs < list.readWallMs) shareWorkers(values, list);
	}
}
