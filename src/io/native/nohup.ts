/**
 * When its terminal closes, the shell sends SIGHUP to the whole process group of a command. Node resets the signals of
 * each child, so a command under nohup (bin/poster-node) would survive, and lose the child that does its work.
 */

/** The program and arguments for `spawn`, with which a child ignores SIGHUP if this process runs under nohup. */
export function keepingNohup(program: string, args: readonly string[]): [string, readonly string[]] {
	return process.env['POSTER_NOHUP'] === undefined ? [program, args] : ['nohup', [program, ...args]];
}
