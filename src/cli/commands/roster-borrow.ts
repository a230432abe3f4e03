/** `--borrow` makes keys of the full node's wallet the senders, until `mode` gives them back. */
import { readFile } from 'node:fs/promises';
import { actorIdOfAddress, minerAddress } from '../../codec/chain/address.ts';
import { PosterError } from '../../domain/errors.ts';
import { type ActorId, actorId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import { wayBackAdvice } from '../../domain/mode.ts';
import type { Roster, RosterMiner } from '../../domain/roster.ts';
import { parseToken } from '../../io/chain/endpoint-url.ts';
import { fileError } from '../../node/entry/home.ts';
import type { Offer } from '../../node/entry/reports.ts';
import { inOneVersion, MODE, type ModeRow, withSender, withSubmitter } from '../../node/entry/roster.ts';
import { mapAtOnce } from '../../ports/semaphore.ts';
import { minersText } from '../../text/lists.ts';
import { safeText } from '../../text/safe-text.ts';
import { connectControl } from '../control-client.ts';
import { chosenMiners } from '../for-miners.ts';
import { homeFlag } from '../home-flag.ts';
import { requireOperator, type SigningOptions, sendOperatorCommand } from '../operator.ts';
import { printRemark, printResult, printText } from '../output.ts';
import { type Edited, editRoster } from '../roster-edit.ts';

export interface BorrowOptions extends SigningOptions {
	/** Empty means all. */
	readonly miner: readonly ActorId[];
	readonly tokenFile?: string;
}

type Loan = Offer & RosterMiner;

/** Each chain node that hangs takes one call's time. */
const ANSWER_MS = 4 * limits.callHandlerMs;
const OLDER_NODE =
	'This node still runs an older release, whose proofs can replace any message of the key. Restart it first.';

export interface Borrowing {
	/** The chosen miners, with their new senders. */
	readonly rows: readonly ModeRow[];
	/** What has changed, for the operator. */
	readonly lines: readonly string[];
	readonly warnings: readonly string[];
	readonly powers: readonly string[];
	readonly edited: Edited | undefined;
	/** Set if a miner got no key. The other miners keep theirs. */
	readonly failure: PosterError | undefined;
}

/** `roster miner senders --borrow` */
export async function borrowSenders(options: BorrowOptions): Promise<void> {
	const { rows, lines, warnings, powers, edited, failure } = await borrowKeys(options);
	const ready = rows.flatMap(({ miner, sender }) => (sender === null ? [] : miner)).join();
	const text = [
		...lines,
		`No mode has changed. To send the proofs, run \`poster-node mode ${ready} active${homeFlag(options.home)}\`.`,
		wayBackAdvice(ready, homeFlag(options.home)),
	].join('\n');
	if (failure !== undefined) {
		if (ready !== '' && !options.json) printText(text);
		throw failure;
	}
	const json = { ...edited?.json, changed: edited !== undefined, miners: rows, warnings, powers };
	printResult(options.json, json, () => text);
}

/** Borrows a key for each chosen miner that has no sender. It prints the warnings before it changes the roster. */
export async function borrowKeys(options: BorrowOptions): Promise<Borrowing> {
	await requireOperator(options);
	const node = await connectControl(options.home);
	const rows = await chosenMiners(node, options.miner);
	const miners = rows.flatMap(({ miner, sender }) => (sender === null ? actorIdOfAddress(miner) : []));
	const token = options.tokenFile && (await tokenIn(options.tokenFile));
	const { offers } = await node.post('/borrow', { miners, token }, ANSWER_MS);
	const loans = offers.flatMap(({ miner, sender, ...rest }) =>
		sender ? { miner: actorId(miner), sender, ...rest } : [],
	);
	const warnings = warningsOf(loans);
	for (const warning of warnings) printRemark(`Warning for ${warning}`);
	const powers = [...new Set(loans.flatMap(({ member, power }) => (power ? safeText(`${member}: ${power}`) : [])))];
	const edited = loans.length > 0 ? await enterLoans(options, rows, loans) : undefined;
	const lines = [
		...loans.map(
			({ miner, sender, member, reason }) => `${minerAddress(miner)} borrows ${sender} on ${member}. ${reason}`,
		),
		...powers,
		...(edited ? [edited.text] : []),
	];
	const left = miners.filter((miner) => !loans.some((loan) => loan.miner === miner));
	const failure = left.length > 0 ? noKeyError(left, offers) : undefined;
	return { rows: await chosenMiners(node, options.miner), lines, warnings, powers, edited, failure };
}

function noKeyError(left: readonly ActorId[], offers: readonly Offer[]): PosterError {
	const reasons = offers.flatMap(({ miner, member, reason }) =>
		left.includes(actorId(miner)) ? safeText(`${member}: ${reason}`) : [],
	);
	return new PosterError('wallet-no-key', `cannot borrow a key for ${minersText(left.map(minerAddress))}`, {
		advice: [...new Set(reasons)].join('\n') || 'Start a chain node, and repeat the command.',
	});
}

/** One line for each risk, with the miners that it concerns. */
function warningsOf(loans: readonly Loan[]): readonly string[] {
	const all = loans.flatMap(({ miner, risks = [OLDER_NODE] }) => risks.map((risk) => ({ miner, risk })));
	return [...Map.groupBy(all, ({ risk }) => risk)].map(([risk, same]) =>
		safeText(`${minersText(same.map(({ miner }) => minerAddress(miner)))}: ${risk}`),
	);
}

/** The file may be a pipe. */
async function tokenIn(file: string): Promise<string> {
	const text = await readFile(file, 'utf8').catch((error: unknown) => Promise.reject(fileError(file, error)));
	return parseToken(text);
}

function enterLoans(options: BorrowOptions, rows: readonly ModeRow[], loans: readonly Loan[]): Promise<Edited> {
	const enter = (roster: Roster, loan: Loan): Roster => withSubmitter(withSender(roster, loan), loan.member);
	const members = [...new Set(loans.map(({ member }) => member))].join(', ');
	return editRoster(options, {
		what: `set the borrowed senders, and let ${members} sign with the full node's wallet`,
		evolve: (roster) => inOneVersion(roster, loans, enter),
		// The settings go first, so that no submitter has a sender without knowing that it is borrowed.
		async prepare() {
			await mapAtOnce(loans, limits.minersPerCommand, ({ miner, sender }) => {
				const address = minerAddress(miner);
				const mode = rows.some((row) => row.miner === address && row.mode === 'watch') ? 'watch' : 'shadow';
				return sendOperatorCommand(options, MODE, address, { mode, borrowed: sender });
			});
		},
	});
}
