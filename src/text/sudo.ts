/**
 * Puts `sudo` before the commands in a text. Nobody logs in as the service's user, so its operator needs root for every
 * command that touches the node or its files. The texts themselves are written for an operator who owns the home.
 */

/** The subcommands that read a home, or the files of another user. */
const SUBCOMMANDS = `evaluate init start config service roster params bench status dashboard alerts claims nodes history
	blocks deadlines faults check sectors compute recover plan maintenance reload stop mode backup restore doctor bans replay`;
/** A command starts a line, or follows a backtick, a colon or `&&`. */
const OWN_COMMAND = new RegExp(
	`(?<=^\\s*|\`|: |&& )poster-node (?=(?:${SUBCOMMANDS.split(/\s+/).join('|')})(?![\\w-]))`,
	'gm',
);
const SYSTEM_COMMAND = /(?<=`)(?=(?:chmod|chown|rm|install -o|timedatectl set-ntp|systemctl (?:start|stop|restart)) )/g;
/** `sudo` does not extend to a redirection, so `> FILE` becomes `| sudo tee FILE`. */
const REDIRECTION = /(?<=`[^`]+) > ('?\/[^`]+)(?=`)/g;

export function withSudo(text: string): string {
	const adapt = (line: string): string =>
		line
			.replace(OWN_COMMAND, 'sudo $&')
			.replace(SYSTEM_COMMAND, 'sudo ')
			.replace(REDIRECTION, ' | sudo tee $1 >/dev/null');
	// A comment belongs to a file that is being shown, such as the unit.
	return text.replace(/^(?!#).+$/gm, adapt);
}

/** Adapts every string in plain data. */
export function withSudoIn<T>(value: T): T {
	if (typeof value === 'string') return withSudo(value) as T;
	if (Array.isArray(value)) return value.map(withSudoIn) as T;
	if (value === null || typeof value !== 'object' || Object.getPrototypeOf(value) !== Object.prototype) return value;
	return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, withSudoIn(inner)])) as T;
}
