/** Parses JSON that a person has edited. */

/** Unlike the error of `JSON.parse`, it always has a line, and never quotes the text, which may contain tokens. */
export class JsonError extends Error {
	readonly line: number;

	constructor(line: number) {
		super(`syntax error in line ${line}`);
		this.line = line;
	}
}

/** Throws `JsonError`. */
export function parseEditedJson(text: string): unknown {
	try {
		return JSON.parse(text);
	} catch {
		throw new JsonError(firstBadLine(text.trimEnd().split('\n')));
	}
}

/** V8 gives no position for an unexpected token, so this searches for the shortest start that cannot be completed. */
function firstBadLine(lines: readonly string[]): number {
	let good = 0;
	let bad = lines.length;
	while (bad - good > 1) {
		const middle = Math.floor((good + bad) / 2);
		if (canBeCompleted(`${lines.slice(0, middle).join('\n')}\n`)) good = middle;
		else bad = middle;
	}
	return bad;
}

function canBeCompleted(start: string): boolean {
	try {
		JSON.parse(start);
		return true;
	} catch (error) {
		return new RegExp(`end of JSON input$|at position ${start.length}\\b`).test(String(error));
	}
}
