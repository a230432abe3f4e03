/** The details that a click opens. They take the keyboard's focus, and give it back when they close. */
import { html } from 'htm/preact';
import type { ComponentChildren, VNode } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';

interface PanelProps {
	readonly title: string;
	readonly close: () => void;
	readonly children: ComponentChildren;
}

export function Panel({ title, close, children }: PanelProps): VNode {
	const box = useRef<HTMLElement>(null);
	const opener = useRef(document.activeElement as HTMLElement);
	useLayoutEffect(() => box.current?.focus(), []);
	const leave = (): void => {
		opener.current.focus();
		close();
	};
	const onKeyDown = ({ key }: KeyboardEvent): unknown => key === 'Escape' && leave();
	return html`<section class="detail" aria-label=${title} tabindex="-1" ref=${box} onKeyDown=${onKeyDown}>
		<div class="heading"><h3>${title}</h3><button onClick=${leave}>Close</button></div>
		${children}
	</section>`;
}
