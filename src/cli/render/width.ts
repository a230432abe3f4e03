/** Measures text in terminal columns. A Chinese character takes two, and a combining mark none. */
import widthOf from 'string-width';

export { widthOf };

/** The spaces that fill the text up to this width. */
export function padding(text: string, width: number): string {
	return ' '.repeat(Math.max(0, width - widthOf(text)));
}
