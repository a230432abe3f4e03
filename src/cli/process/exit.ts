/** Exit codes and error output. */
import { PosterError } from '../../domain/errors.ts';
import { safeLines } from '../../text/safe-text.ts';

export const EXIT = {
	ok: 0,
	/** The command failed. */
	failed: 1,
	/** The command line is wrong. */
	usage: 2,
	/** The config, home, a key, the roster, the store or a required program is unusable. */
	home: 3,
	/** The node is not running or does not respond. */
	notRunning: 4,
	/** Refused: token, signature, permission, membership, or a loss of sectors. */
	refused: 5,
} as const;

/**
 * The first match counts. The exit code also decides whether systemd restarts a node: the unit does so after `failed`,
 * but not after `usage`, `home` or `refused`.
 */
const BY_CODE: readonly (readonly [pattern: RegExp, exit: number])[] = [
	[/^(usage|bad-value)$/, EXIT.usage],
	// A restart may fix these: a full or failing disk, a corrupt store, or a previous process that is still exiting.
	[/^(store-(full|io|locked|corrupt)|home-in-use)$/, EXIT.failed],
	// A restart may fix these too, because a configured path may be mounted after the node starts.
	[/^(config-(params|path)|(prover|winning)-no-(params|key))$/, EXIT.failed],
	[/^(node-not-running|invite-unreachable)$/, EXIT.notRunning],
	[
		/^(roster-(signature|older|edit-lost)|operator-(only|signature)|invite-(used|expired|revoked|altered|older-release)|not-in-roster|control-token|control-host|chain-permission|key-mode|wallet-.*|would-lose-sectors)$/,
		EXIT.refused,
	],
	[/^(recover|give-up|check|compute|commitments|locate|select|dry-run|cancel-dry-run)-refused$/, EXIT.refused],
	[/^(config|home|key|roster|store|file|invite)-/, EXIT.home],
	[
		/^(mesh-cloned|prover-(memory|gpu-memory|cores)|node-open-files|native-(missing|refused|no-cargo|no-nvcc))$/,
		EXIT.home,
	],
];

/** Errors that can clear without any change to the node: those of a disk, and an address that is not up yet. */
const TRANSIENT = ['ENOSPC', 'EDQUOT', 'EIO', 'EROFS', 'EADDRNOTAVAIL'];

export function exitCodeOf(error: unknown): number {
	if (!(error instanceof PosterError) || TRANSIENT.includes(String(error.meta['code']))) return EXIT.failed;
	return BY_CODE.find(([pattern]) => pattern.test(error.code))?.[1] ?? EXIT.failed;
}

/** Formats an error for the terminal. Stack traces appear with `--verbose` and for internal errors. */
export function errorText(error: unknown, verbose: boolean): string {
	if (!(error instanceof PosterError)) {
		const stack = error instanceof Error ? (error.stack ?? error.message) : String(error);
		return `internal error (please report it):\n${stack}`;
	}
	const lines = [`error: ${error.message}`];
	if (error.advice !== undefined) lines.push(`  ${error.advice}`);
	if (verbose) lines.push(`  code: ${error.code}`, error.stack ?? '', ...causes(error));
	return lines.join('\n');
}

export function errorJson(error: unknown): object {
	if (!(error instanceof PosterError))
		return { error: { code: 'internal', message: safeLines(String(error)), advice: null } };
	return { error: { code: error.code, message: error.message, advice: error.advice ?? null } };
}

export function usageError(message: string, advice?: string): PosterError {
	return new PosterError('usage', message, advice === undefined ? {} : { advice });
}

/** Refuses a command that would cost sectors. */
export function lossError(cause: string, advice: string): PosterError {
	return new PosterError('would-lose-sectors', cause, { advice: `${advice} To accept the loss, add --force.` });
}

function causes(error: Error): string[] {
	const { cause } = error;
	return cause instanceof Error ? [`caused by: ${cause.stack ?? cause.message}`, ...causes(cause)] : [];
}
