/** Plays cases in child processes, in which they repeat exactly. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { range } from './layout.ts';

interface Children {
	/** The children's program, which calls `servePlays`. */
	readonly file: string;
	/** The processes that run side by side. */
	readonly jobs: number;
	/** Parts of a finished world can stay in memory until its process ends. */
	readonly casesPerProcess: number;
}

/** With one I/O thread, file operations end in a fixed order. A child inherits no options of the test runner. */
const CHILD = {
	execArgv: ['--max-semi-space-size=32', '--no-turbo-fast-api-calls'],
	env: { ...process.env, UV_THREADPOOL_SIZE: '1' },
};

/** `take` gets each case with its result, which is undefined if the child has crashed. */
export async function playInChildren({ file, jobs, casesPerProcess }: Children, cases, take): Promise<void> {
	const queue = [...cases];
	const work = async (): Promise<void> => {
		while (queue.length > 0) {
			using child = fork(file, CHILD);
			const crashed = once(child, 'exit').then(() => []);
			for (let count = 0; count < casesPerProcess && queue.length > 0; count++) {
				const one = queue.shift();
				child.send(one);
				const [result] = await Promise.race([once(child, 'message'), crashed]);
				take(one, result);
				if (result === undefined) break;
			}
		}
	};
	await Promise.all(range(jobs).map(work));
}

export function servePlays(play: (one) => Promise<object>): void {
	process.on('message', (one) => void play(one).then((result) => process.send(result)));
}
