/** Curio's `config` and `cli` commands open its database, whose login the packaged service has in /etc/curio.env. */

/**
 * The subshell keeps the password out of the operator's shell. Where the file does not exist, Bash goes on with that
 * shell's own variables.
 */
export function withLogin(command: string): string {
	return `(set -a; . /etc/curio.env; ${command})`;
}

export const GET_BASE_LAYER = `${withLogin('curio config get base')} > base.toml`;
