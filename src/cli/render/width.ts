/** Measures text in terminal columns. A Chinese character takes two, and a combining mark none. */
import { eastAsianWidth } from 'get-east-asian-width';

export function widthOf(text: string): number {
	let width = 0;
	for (const character of text.replace(/[\p{Mn}\p{Me}\p{Cf}]/gu, ''))
		width += eastAsianWidth(character.codePointAt(0) ?? 0);
	return width;
}

/** The spaces that fill the text up to this width. */
export function padding(text: string, width: number): string {
	return ' '.repeat(Math.max(0, width - widthOf(text)));
}
