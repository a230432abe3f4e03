/** What a member's rehearsal shows about one of its components. */
import type { Role } from '../../../../domain/roster.ts';
import { coarseDuration } from '../../../../domain/text.ts';
import type { Member } from '../../observations/members/members.ts';
import type { Outcome } from '../../observations/rehearsal/evidence.ts';
import { type Check, passed, unknown } from './checks.ts';

/** A step that has not run yet has only these fields. */
export type OwedStep = Partial<Outcome> & Pick<Outcome, 'step' | 'target'>;

/** What a passed step shows about its member. */
const ACTIONS: ReadonlyMap<string, (target: string) => string> = new Map([
	['storage', (target: string) => `fetch sectors from ${target}`],
	['spool', () => 'use its spool'],
	['params', (target: string) => `use the parameters for ${target}`],
	['proof', (target: string) => `prove in slot ${target}`],
	['submission', (target: string) => `sign and pay as ${target}`],
]);

/** `wallMs` is this node's time. */
export function evidenceOf({ name, clockOffsetMs }: Member, outcome: OwedStep, wallMs: number): Check {
	const { step, target, passed: hasPassed = null, wallMs: ranWallMs = 0, validMs = 0 } = outcome;
	const ageMs = Math.max(0, wallMs + (clockOffsetMs ?? 0) - ranWallMs);
	if (hasPassed && ageMs < validMs) return passed(ageMs);
	const action = ACTIONS.get(step)?.(target) ?? `pass the step ${step}`;
	const advice = `If this lasts, run \`poster-node doctor\` on ${name} and read its log.`;
	if (hasPassed === null) {
		const doubt = step === 'proof' ? 'proof-pending' : 'rehearsal-pending';
		return unknown(doubt, `${name} has not yet shown that it can ${action}.`, advice);
	}
	if (!hasPassed) return unknown('unconfirmed', `${name} failed to ${action}.`, advice);
	return unknown('evidence-stale', `${name} last showed that it can ${action} ${coarseDuration(ageMs)} ago.`, advice);
}

/** Undefined if the member rehearses all that the role needs. */
export function unrehearsed({ name, self, profile }: Member, role: Role): Check | undefined {
	if (profile === null && self) return unknown('rehearsal-pending', `${name} has just started.`);
	if (profile === null)
		return unknown(
			'earlier-release',
			`${name} has just joined, or runs release 0.1.`,
			`If this lasts, upgrade ${name}.`,
		);
	const { rehearsal } = profile;
	if (rehearsal === undefined)
		return unknown('earlier-release', `${name} runs a release that does not rehearse.`, `Upgrade ${name}.`);
	const off = (what: string, key: string): Check => {
		const advice = `Remove \`${key}\` from [rehearsal] there and run \`poster-node reload\`.`;
		return unknown('rehearsal-off', `${what} turned off on ${name}.`, advice);
	};
	if (!rehearsal.enabled) return off('The rehearsal is', 'enabled = false');
	return role === 'prover' && !rehearsal.proves ? off('Rehearsed proofs are', 'proof_interval_epochs = 0') : undefined;
}
