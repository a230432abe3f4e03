import { type ChildProcess, fork } from 'node:child_process';

/** The child has one I/O thread, so that its file operations end in a fixed order. It inherits no options of the test runner. */
export function forkSimulator(file: string): ChildProcess {
	return fork(file, { execArgv: ['--max-semi-space-size=32'], env: { ...process.env, UV_THREADPOOL_SIZE: '1' } });
}
