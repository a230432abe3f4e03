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

/** Any other phase is shown as its JSON value. */
export function phaseText(phase: string): string {
	return WORDS[phase] ?? phase;
}
