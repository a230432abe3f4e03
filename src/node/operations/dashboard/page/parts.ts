/** Building blocks of the sections. Preact inserts every value as text, never as markup. */
import { html } from 'htm/preact';
import type { ComponentChildren, VNode } from 'preact';
import { useState } from 'preact/hooks';

/** A table with more rows than this is folded. */
const FEW_ROWS = 6;
const TROUBLED_ROWS = 5;

export function card(title: string, aside: ComponentChildren, body: ComponentChildren): VNode {
	return html`<section class="card" aria-label=${title}>
		<header><h2>${title}</h2><div class="aside">${aside}</div></header>
		${body}
	</section>`;
}

export const empty = (text: string): VNode => html`<p class="empty">${withCode(text)}</p>`;
export const tag = (tone: string, text: string): VNode => html`<span class="tag ${tone}">${text}</span>`;

/** Shows the parts between backticks as code. */
export function withCode(text: string): ComponentChildren {
	return text.split('`').map((part, index) => (index % 2 === 0 ? part : html`<code>${part}</code>`));
}

/** A narrow screen shows the column's title in each cell, and hides an empty cell. */
export function cell(title: string, content: ComponentChildren): VNode {
	return html`<td data-title=${title} class=${(content ?? null) === null ? 'blank' : undefined}>${content ?? '–'}</td>`;
}

/** A wide table scrolls sideways, so it takes the keyboard focus. */
export function table<T>(
	label: string,
	rows: readonly T[],
	columns: Readonly<Record<string, (row: T) => ComponentChildren>>,
): VNode | null {
	if (rows.length === 0) return null;
	return html`<div class="scroll" tabindex="0" role="group" aria-label=${label}><table>
		<thead><tr>${Object.keys(columns).map((title) => html`<th scope="col">${title}</th>`)}</tr></thead>
		<tbody>${rows.map((row) => html`<tr>${Object.entries(columns).map(([title, content]) => cell(title, content(row)))}</tr>`)}</tbody>
	</table></div>`;
}

/** Returns the first items of a long list, and a button that shows the rest. */
export function useFirst<T>(items: readonly T[], first: number): readonly [readonly T[], VNode | null] {
	const [isOpen, setOpen] = useState(false);
	if (items.length <= first) return [items, null];
	return [isOpen ? items : items.slice(0, first), moreButton(items.length, isOpen, setOpen)];
}

/** The rows that a table of `total` rows shows until it is unfolded. */
export function folded<T>(rows: readonly T[], isTroubled: (row: T) => boolean, total = rows.length): readonly T[] {
	return total <= FEW_ROWS ? rows : rows.filter(isTroubled).slice(0, TROUBLED_ROWS);
}

/** Returns the rows of a long table that need attention, and a button that shows all rows. */
export function useFolded<T>(
	rows: readonly T[],
	isTroubled: (row: T) => boolean,
): readonly [readonly T[], VNode | null] {
	const [isOpen, setOpen] = useState(false);
	const first = folded(rows, isTroubled);
	return [isOpen ? rows : first, first.length === rows.length ? null : moreButton(rows.length, isOpen, setOpen)];
}

/** Counts the rows by their state, as in "2 down · 48 up". */
export function tally(states: readonly string[]): string {
	return [...Map.groupBy(states, String)].map(([state, { length }]) => `${length} ${state}`).join(' · ');
}

export function moreButton(total: number, isOpen: boolean, setOpen: (isOpen: boolean) => void): VNode {
	return html`<button class="more" aria-expanded=${isOpen} onClick=${() => setOpen(!isOpen)}>
		${isOpen ? 'Show fewer' : `Show all ${total}`}
	</button>`;
}
