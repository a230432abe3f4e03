/**
 * The fix of an alarm is one text: the repair, and then perhaps a step that gives something up, such as removing a member.
 * A label separates the two, so that a message can show that step last, and every release can show the text as it is.
 */

export const LAST_RESORT = 'Last resort:';

/** For a miner that no slot accepts. The verdict, `claims` and `compute` all say this. */
export const SLOT_FIX =
	"On a prover, run `poster-node params fetch --size SIZE` with the miner's sector size, allow the miner in any `miners` and `proof_types` of its slots, and restart it.";

/** `lastResort` starts with its label, and is empty if the fix has none. */
export function splitFix(fix: string): { readonly repair: string; readonly lastResort: string } {
	const start = fix.indexOf(LAST_RESORT);
	if (start < 0) return { repair: fix, lastResort: '' };
	return { repair: fix.slice(0, start).trimEnd(), lastResort: fix.slice(start) };
}

/** Joins pieces of advice in order, but puts every last resort after all repairs. */
export function joinFixes(...fixes: readonly (string | undefined)[]): string {
	const parts = fixes.map((fix) => splitFix(fix ?? ''));
	const texts = [...parts.map(({ repair }) => repair), ...parts.map(({ lastResort }) => lastResort)];
	return texts.filter((text) => text !== '').join(' ');
}

/**
 * Shortens a text to at most `chars` characters, and marks the cut. A command in backticks is kept whole or left out,
 * because a part of one may still run: a `DELETE` without its last condition deletes too much.
 */
export function shorten(text: string, chars: number): string {
	if (text.length <= chars) return text;
	if (chars < 1) return '';
	const start = text.slice(0, chars - 1);
	// An odd number of backticks means that the cut is inside a command. Elsewhere, it must not split a surrogate pair.
	const isInCommand = start.split('`').length % 2 === 0;
	return `${isInCommand ? start.slice(0, start.lastIndexOf('`')) : start.replace(/[\uD800-\uDBFF]$/, '')}…`;
}
