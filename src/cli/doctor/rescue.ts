/**
 * Tells the operator before an outage what `mode --borrow` will need for each miner without a sender: a full node that
 * has one of the miner's keys, and a token that can sign there.
 *
 * What is missing is reported as skipped and not as a fault, because a node that only watches should hold no such
 * token.
 */
import { existsSync } from 'node:fs';
import { actorIdOfAddress } from '../../codec/chain/address.ts';
import { isLoopback } from '../../compat/listen.ts';
import { tokenFileAdvice } from '../../domain/rescue.ts';
import { isSeparated } from '../../node/entry/home.ts';
import { type Finding, type Findings, ok, skip } from '../../node/entry/reports.ts';
import type { WalletRow } from '../../node/entry/tokens.ts';
import { minersText } from '../../text/lists.ts';
import { unlessOlder } from '../client/control-client.ts';
import type { Member, Running } from './member.ts';

export async function* checkRescue({ home }: Member, { control, status }: Running): Findings {
	const miners = (status.modes ?? []).flatMap(({ miner, sender }) => (sender === null ? miner : []));
	if (miners.length === 0) return;
	const { wallets = [] } = (await control.get('/borrow').catch(unlessOlder)) ?? {};
	const hasOperatorKey = existsSync(home.paths.operatorKey);
	// A rescue runs on the machine with the operator key, or with a spare key on a chain node. Elsewhere, say nothing.
	const isChainNode = wallets.some(({ self }) => self);
	if (wallets.length === 0 || !(isChainNode || hasOperatorKey)) return;
	const inReach = await (await import('../tokens/loan-tokens.ts')).walletsInReach({ home: home.paths.root }, wallets);
	const needs = miners.map((miner) => ({ miner, finding: rescueFinding(actorIdOfAddress(miner), wallets, inReach) }));
	for (const [text, group] of Map.groupBy(needs, ({ finding }) => finding.message)) {
		const message = `a rescue of ${minersText(group.map(({ miner }) => miner))} ${text}`;
		yield { ...(group[0]?.finding as Finding), message };
	}
	if (!hasOperatorKey) yield skip('this machine has no operator key, so a rescue from here needs --operator-key FILE');
}

/**
 * The message continues "a rescue of f01000".
 *
 * A wallet is one full node of one member. It has a key of its `miners`, and may have one of the `guessed` ones.
 * `canSign` says that the member's own token can sign there. `inReach` are the wallets for which this machine has such
 * a token.
 */
function rescueFinding(miner: number, wallets: readonly WalletRow[], inReach: readonly WalletRow[]): Finding {
	const walletsWithKey = wallets.filter(({ miners, guessed }) => [...miners, ...guessed].includes(miner));
	const hasToken = (wallet: WalletRow): boolean => wallet.canSign || inReach.includes(wallet);
	const wallet = walletsWithKey.find(hasToken) ?? walletsWithKey[0];
	const howToPrepare =
		'add the full node with the keys to chain.fallback, or create a sender (docs/miners.md#create-the-senders).';
	if (wallet === undefined) return skip(`has no key to borrow. To prepare one, ${howToPrepare}`);
	const { label, member } = wallet;
	const caveat = wallet.guessed.includes(miner) ? ` If that wallet has no worker or control key, ${howToPrepare}` : '';
	const { origin, hostname } = new URL(label);
	// Under sudo, an admin token may be refused unless its file names the full node (token-file.ts). An operator who has
	// prepared such a file must learn this before the outage.
	const tokenFileNote = isSeparated()
		? ` If you keep an admin token for --token-file, write it as TOKEN:${origin} now, or the rescue may refuse it.`
		: '';
	if (!hasToken(wallet)) {
		const advice = tokenFileAdvice(wallet, 'sign');
		const search = wallet.searches ? ` ${member} will then search its own machine. If that fails too:` : '';
		return skip(
			`will need a token that can sign at ${label} of ${member}, and this user finds none here.${search} ${advice}${tokenFileNote}${caveat}`,
		);
	}
	const source = wallet.canSign ? `${member} holds` : 'the command finds on this machine';
	// A remote daemon's token may come from the miner software's process, which is gone in an outage.
	const survivesOutage = wallet.canSign || isLoopback(hostname);
	return ok(`borrows a key from ${label}, with a token that ${source}.${survivesOutage ? '' : tokenFileNote}${caveat}`);
}
