/**
 * A release before 0.11 saved a lent token in the home, wrote that file into the config as chain.token_file, and
 * commented the operator's line out. Such a loan works as it is, so its edit is undone only when it ends.
 */
export const CONFIG_LOAN_TOKEN = 'chain-token-sign';
const COMMENT_PREFIX = '# before --borrow: ';

/**
 * Removes the line that names `path`, and restores the line that was commented out. Of several such lines, the last is
 * the original. If the operator has named another file since, nothing changes.
 */
export function withoutTokenFile(text: string, path: string): string {
	const rest = text.replace(`\ntoken_file = ${JSON.stringify(path)}`, '');
	return rest === text ? text : rest.replace(new RegExp(`^(.*)${COMMENT_PREFIX}`, 's'), '$1');
}
