/** Parses JSON that a person has edited. */
import { type ParseError, parse } from 'jsonc-parser';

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
		// V8 gives no position for an unexpected token.
		const errors: ParseError[] = [];
		const content = text.trimEnd();
		parse(content, errors, { disallowComments: true });
		throw new JsonError(content.slice(0, errors[0]?.offset).split('\n').length);
	}
}
