/** Reads the dashboard's sections without a browser. */
import { h, render } from 'preact';

/** The text of an element. Components inside it are left out. */
export function textOf(node): string {
	if (Array.isArray(node)) return node.map(textOf).join('');
	if (node === null || node === undefined || typeof node === 'boolean') return '';
	return typeof node === 'object' ? textOf(node.props.children) : String(node);
}

/** A section's hooks work only inside a component. That one renders nothing, so it needs no DOM. */
export function sectionText(section, snapshot): string {
	let text = '';
	const Reader = () => {
		text = textOf(section(snapshot));
		return null;
	};
	render(h(Reader, null), { childNodes: [] } as never);
	return text;
}
