/** Serves `roster miner senders --borrow`. The operator's node asks the chain nodes in turn for keys of their full nodes. */
import { z } from 'zod';
import { minerAddress } from '../../../codec/chain/address.ts';
import { expected, isPosterError } from '../../../domain/errors.ts';
import { actorId, type NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { parseToken } from '../../../io/chain/endpoint-url.ts';
import { serve, withBody } from '../../base/control/routes.ts';
import { list, shownText, text, u53 } from '../../base/messaging/bounds.ts';
import type { Query } from '../../base/messaging/queries.ts';
import type { Needs } from '../../base/node-base.ts';
import { PROFILE } from '../../monitoring/observations/members/profile.ts';
import { setups } from '../../monitoring/observations/members/setup.ts';
import { type Choice, type LendParts, lendKeys } from './lend.ts';
import { Loan } from './loan.ts';
import { risksOfLoan, type Signer } from './risks.ts';

const Body = z.object({ miners: list(u53, limits.rosterMiners), token: z.string().optional() });
const Request = Body.extend({ taken: list(text, limits.rosterMiners) });

const BORROW: Query<z.infer<typeof Request>, readonly Choice[]> = {
	name: 'borrow',
	// No role is enough, so the caller needs an operator key.
	callers: { roles: [], miner: ({ miners }) => miners[0] ?? 0 },
	request: Request,
	response: list(
		z.object({ miner: u53, sender: text.nullable(), reason: shownText, power: shownText.optional() }),
		limits.rosterMiners,
	),
};

/** A chain node's answer for a miner. */
export interface Offer extends Choice {
	readonly member: string;
	/** How the key's other messages can still be lost. Absent before release 0.8. */
	readonly risks?: readonly string[];
}

type Parts = LendParts & Needs<'core' | 'queries' | 'control' | 'values' | 'version'>;

export function startBorrow(node: Parts) {
	if (node.chain !== undefined) {
		const loan = new Loan(node);
		node.queries.handle(BORROW, ({ miners, taken, token }) => {
			const senders = node.roster().miners.map(({ sender }) => sender);
			return loan.inTurn(() =>
				lendKeys(node, loan, miners.map(actorId), new Set([...taken, ...senders]), token && parseToken(token)),
			);
		});
	}
	return serve(node.control, {
		'POST /borrow': withBody(Body, async (request) => ({ offers: await askChainNodes(node, request) })),
	});
}

async function askChainNodes(node: Parts, { miners, token }: z.infer<typeof Body>) {
	const { core, queries, roster } = node;
	const offers: Offer[] = [];
	const ownFirst = roster().peers.toSorted((a, b) => Number(b.id === core.self) - Number(a.id === core.self));
	for (const { id, name } of ownFirst) {
		const open = miners
			.filter((miner) => !offers.some((offer) => offer.miner === miner && offer.sender !== null))
			.filter((miner) => core.members('chain', actorId(miner)).some((one) => one.id === id && one.isUp));
		if (open.length === 0) continue;
		const taken = offers.flatMap(({ sender }) => sender ?? []);
		// The token belongs to one full node, so only the first member gets it.
		const request = { miners: open, taken, ...(offers.length === 0 && token !== undefined && { token }) };
		const answer = await queries.ask(id, BORROW, request).catch(expected);
		const choices = isPosterError(answer)
			? open.map((miner) => ({ miner, sender: null, reason: `${answer.message}. ${answer.advice ?? ''}` }))
			: answer.filter(({ miner }) => open.includes(miner));
		offers.push(...choices.map((choice) => ({ ...choice, member: name, risks: risksOf(node, id, choice) })));
	}
	return offers;
}

function risksOf(node: Parts, lender: NodeId, { miner, sender }: Choice): readonly string[] {
	if (sender === null) return [];
	const { core, values, version } = node;
	const signer = (id: NodeId): Signer => ({
		name: core.nameOf(id),
		profile: values.list(PROFILE).find(({ author }) => author === id)?.value,
	});
	const others = core.members('submitter', actorId(miner)).flatMap(({ id }) => (id === lender ? [] : signer(id)));
	const setup = setups(node)([core.nameOf(lender)], minerAddress(actorId(miner)));
	return risksOfLoan(signer(lender), others, setup, version);
}
