/** The page's entry point. This folder runs in the browser and imports only types from the node. */
import { html } from 'htm/preact';
import { render, type VNode } from 'preact';
import { useEffect, useLayoutEffect, useState } from 'preact/hooks';
import type { Banner, Snapshot } from '../api.ts';
import { Alarms } from './alarms.ts';
import { Blocks } from './blocks.ts';
import { Adapters, FullNodes, isFailing } from './connections.ts';
import { Deadlines } from './deadlines.ts';
import { Fleet } from './fleet.ts';
import { number, utc } from './format.ts';
import { LastDay } from './last-day.ts';
import { isDown, Nodes, Storage } from './machines.ts';
import { Miners } from './miners.ts';
import { Overview } from './overview.ts';
import { Partitions } from './partitions.ts';
import { oldChainTag, tag } from './parts.ts';
import { Plots } from './plots.ts';
import { type Polled, usePoll } from './poll.ts';

const REFRESH_MS = 1_000;
const ICON_COLORS = { ok: 'seagreen', warning: 'orange', critical: 'crimson', unknown: 'gray' };

function Page(): VNode {
	const polled = usePoll('api/snapshot', REFRESH_MS);
	const [theme, toggleTheme] = useTheme();
	const isLive = polled.state === 'live';
	const data = polled.data && (isLive ? polled.data : markedOld(polled.data));
	const verdict = currentVerdict(polled);
	useEffect(() => showInTab(verdict), [verdict.title]);
	return html`
		<header class="top">
			<strong>poster-node</strong>
			<span class="muted">${data && `${data.network} · seen from ${data.node}${data.epoch < 0 ? '' : ` · epoch ${number(data.epoch)}`}`}</span>
			${isLive ? (oldChainTag(data?.chainAgeMs ?? null) ?? tag('ok', 'Live')) : tag('unknown', 'Offline')}
			<button onClick=${toggleTheme}>${theme === 'dark' ? 'Light theme' : 'Dark theme'}</button>
		</header>
		<main class=${isLive ? '' : 'stale'}>
			<${Overview} verdict=${verdict} snapshot=${isLive ? data : undefined} />
			${data && sectionsOf(data).map((Section) => html`<${Section} key=${Section.name} ...${data} />`)}
			${data && html`<${Plots} theme=${theme} /><${Blocks} theme=${theme} />`}
		</main>`;
}

function markedOld(snapshot: Snapshot): Snapshot {
	return { ...snapshot, verdicts: snapshot.verdicts.map((verdict) => ({ ...verdict, isOld: true })) };
}

/** The alarms come first, and then the sections that show something broken. */
function sectionsOf({ nodes, brokenPaths, fullNodes, adapters }: Snapshot): ((snapshot: Snapshot) => VNode | null)[] {
	const broken = [
		nodes.some(isDown) ? Nodes : [],
		brokenPaths > 0 ? Storage : [],
		fullNodes.some(isFailing) ? FullNodes : [],
		adapters.some(isFailing) ? Adapters : [],
	].flat();
	const usual = [Miners, Fleet, Adapters, Deadlines, Partitions, LastDay, Nodes, FullNodes, Storage];
	return [...new Set([Alarms, ...broken, ...usual])];
}

function currentVerdict({ state, data }: Polled<Snapshot>): Banner {
	if (state === 'live' && data !== undefined) return data.verdict;
	if (state === 'loading') return { level: 'unknown', title: 'Connecting', reason: '' };
	if (state === 'refused') {
		const reason =
			'The token is missing, or was revoked. Run `poster-node dashboard` on the node and open the whole URL, including the part after #.';
		return { level: 'unknown', title: 'This link has no valid token', reason };
	}
	const age = data === undefined ? '' : ` The data below is from ${utc(data.wallMs)}.`;
	const reason = `Check the node and your tunnel, or open another node's dashboard. This page keeps retrying.${age}`;
	return { level: 'warning', title: `Disconnected from ${data?.node ?? 'the node'}`, reason };
}

/** A background tab shows the verdict in its title and icon. */
function showInTab({ level, title }: Banner): void {
	document.title = `${title} · poster-node`;
	const icon = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 8 8"><circle cx="4" cy="4" r="3" fill="${ICON_COLORS[level]}"/></svg>`;
	document.querySelector('link[rel=icon]')?.setAttribute('href', `data:image/svg+xml,${encodeURIComponent(icon)}`);
}

/** Follows the system, unless the user chose the other theme. Each refresh reads the system's choice again. */
function useTheme(): readonly [string, () => void] {
	const system = matchMedia('(prefers-color-scheme: dark)').matches ? 'dark' : 'light';
	const [chosen, setChosen] = useState(() => storage()?.getItem('theme') ?? '');
	useLayoutEffect(() => {
		document.documentElement.style.colorScheme = chosen;
		storage()?.setItem('theme', chosen);
	}, [chosen]);
	const theme = chosen || system;
	const other = theme === 'dark' ? 'light' : 'dark';
	return [theme, () => setChosen(other === system ? '' : other)];
}

/** Undefined in a browser that blocks site data. */
function storage(): typeof localStorage | undefined {
	try {
		return localStorage;
	} catch {
		return undefined;
	}
}

render(html`<${Page} />`, document.getElementById('page') as HTMLElement);
