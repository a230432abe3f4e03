/** Building blocks of the sections. Preact inserts every value as text, never as markup. */
import { html } from 'htm/preact';
import type { ComponentChildren, VNode } from 'preact';
import { useState } from 'preact/hooks';
import { duration } from './format.ts';
import type { Polled } from './poll.ts';

/** A table with more rows than this is folded. */
export const FEW_ROWS = 6;
/** A command or a setting between backticks. Those inside a word or a quoted argument belong to a path, and stay. */
const COMMAND = /(?<=^|[\s(])`([\w-]{2}(?:'[^']*'|\\.|[^`'\\])*)`(?=$|[\s.,:;)])/;

export function card(title: string, aside: ComponentChildren, body: ComponentChildren): VNode {
	return html`<section class="card" aria-label=${title}>
		<header><h2>${title}</h2><div class="aside">${aside}</div></header>
		${body}
	</section>`;
}

export const empty = (text: string): VNode => html`<p class="empty">${withCode(text)}</p>`;
export const tag = (tone: string, text: string): VNode => html`<span class="tag ${tone}">${text}</span>`;

/** Says why a response is missing, or that it is old. */
export function pollNote({ state, data }: Polled<unknown>): VNode | null {
	if (state === 'live') return null;
	if (data !== undefined) return html`<p>${tag('warning', 'Not up to date')}</p>`;
	return empty(state === 'loading' ? 'Loading.' : 'The node does not answer.');
}

export function oldChainTag(chainAgeMs: number | null): VNode | null {
	return chainAgeMs === null ? null : tag('warning', `Chain data is ${duration(chainAgeMs)} old`);
}

/** Shows commands as code. Each word has its own box, so that a line does not break at the hyphens of a flag. */
export function withCode(text: string): ComponentChildren {
	const words = (command: string): ComponentChildren =>
		command.split(/( +)/).map((word, index) => (index % 2 === 0 ? html`<span>${word}</span>` : word));
	return text.split(COMMAND).map((part, index) => (index % 2 === 0 ? part : html`<code>${words(part)}</code>`));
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

type Folded<T> = readonly [shown: readonly T[], more: VNode | null];

/** Returns the first items of a long list and all troubled ones, and a button that shows the rest. */
export function useFirst<T>(items: readonly T[], first: number, isTroubled = (_item: T): boolean => false): Folded<T> {
	const [isOpen, setOpen] = useState(false);
	const kept = items.filter((item, index) => index < first || isTroubled(item));
	if (kept.length === items.length) return [items, null];
	return [isOpen ? items : kept, moreButton(items.length, isOpen, setOpen)];
}

/** Returns all troubled rows of a long table, a few notable ones if there is room, and a button that shows the rest. */
export function useFolded<T>(
	rows: readonly T[],
	isTroubled: (row: T) => boolean,
	isNotable = (_row: T): boolean => false,
): Folded<T> {
	const room = Math.max(0, FEW_ROWS - rows.filter(isTroubled).length);
	const notable = rows.filter((row) => !isTroubled(row) && isNotable(row)).slice(0, room);
	return useFirst(rows, 0, (row) => rows.length <= FEW_ROWS || isTroubled(row) || notable.includes(row));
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
