/** A row of deadlines. The arrow keys move along it, and a click opens a deadline's details below it. */
import { html } from 'htm/preact';
import type { ComponentChildren, VNode } from 'preact';
import { useState } from 'preact/hooks';

export interface Cell {
	readonly key: number;
	readonly deadline: number;
	/** A color class of base.css. */
	readonly tone: string;
	/** The share of the cell that is filled, from 0 to 1. */
	readonly fill: number;
	readonly text: string;
	readonly detail: (close: () => void) => VNode;
}

interface StripProps {
	readonly label: string;
	readonly title: ComponentChildren;
	readonly cells: readonly Cell[];
	/** The cell that the heading describes while no other is chosen. */
	readonly usual: Cell | undefined;
	readonly axis?: readonly string[];
}

export const strip = (props: StripProps): VNode => html`<${Strip} key=${props.label} ...${props} />`;

export function legend(tones: Readonly<Record<string, string>>): ComponentChildren {
	const keys = Object.entries(tones).map(([tone, text]) => html`<span class="key ${tone}">${text}</span>`);
	return ['Click a deadline for its partitions', keys];
}

function Strip({ label, title, cells, usual, axis = [] }: StripProps): VNode {
	const [hovered, setHovered] = useState<number | null>(null);
	const [expanded, setExpanded] = useState<number | null>(null);
	const selected = cells.find(({ key }) => key === (hovered ?? expanded)) ?? usual ?? cells[0];
	const reset = (): void => setHovered(null);
	const buttons = cells.map((cell) => {
		const { key, deadline, tone, fill, text } = cell;
		const select = (): void => setHovered(key);
		return html`<button key=${key} class=${tone} aria-label=${text}
			tabindex=${cell === selected ? 0 : -1} onFocus=${select} onMouseEnter=${select} onBlur=${reset}
			aria-expanded=${key === expanded} onClick=${() => setExpanded(key === expanded ? null : key)}>
			<i style=${{ height: `${100 * fill}%` }} /><span>${deadline}</span>
		</button>`;
	});
	return html`<div class="strip">
		<div class="heading"><h3>${title}</h3><small class="selected">${selected?.text}</small></div>
		<div class="cells" role="toolbar" aria-label=${label} onKeyDown=${moveFocus} onMouseLeave=${reset}>${buttons}</div>
		<div class="axis" aria-hidden="true">${axis.map((mark) => html`<small>${mark}</small>`)}</div>
		<div key=${expanded}>${cells.find(({ key }) => key === expanded)?.detail(() => setExpanded(null))}</div>
	</div>`;
}

function moveFocus(event: KeyboardEvent): void {
	const cell = event.target as HTMLElement;
	const next = {
		ArrowLeft: cell.previousElementSibling,
		ArrowRight: cell.nextElementSibling,
		Home: cell.parentElement?.firstElementChild,
		End: cell.parentElement?.lastElementChild,
	}[event.key];
	if (!(next instanceof HTMLElement)) return;
	event.preventDefault();
	next.focus();
}
