/** The words for a partition's phases in text for people. The dashboard's page has a copy, because it runs in a browser. */
const WORDS: Readonly<Record<string, string>> = {
	open: 'waiting',
	gather: 'reading',
	ready: 'queued',
	prove: 'proving',
	verify: 'verifying',
	dead: 'resending',
	done: 'landed',
};

interface Proof {
	readonly skipped: number;
	readonly heldUntil: number | null;
	readonly heldFor: string | null;
}

/** Why a finished proof is not sent yet. Undefined unless it is held. */
export function heldText(proof: Proof | null): string | undefined {
	if (typeof proof?.heldUntil !== 'number') return undefined;
	const until = proof.heldFor === 'sectors-arriving' ? 'their files finish arriving' : 'they return';
	return `held: skips ${proof.skipped}, sent at epoch ${proof.heldUntil} unless ${until}`;
}

/** Any other phase is shown as its JSON value. */
export function phaseText(phase: string): string {
	return WORDS[phase] ?? phase;
}
