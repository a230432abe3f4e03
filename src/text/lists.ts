/** Names several miners or members in a sentence. */
const NAMED = 3;

/** `f01000`, `f01000 and f01001`, or `f01000, f01001, f01002 and 37 more miners`. */
export function minersText(addresses: readonly string[]): string {
	return listText(addresses, 'miners');
}

export function listText(all: readonly string[], plural: string): string {
	const more = all.length - NAMED;
	const names = more > 1 ? [...all.slice(0, NAMED), `${more} more ${plural}`] : all;
	return names.length < 2 ? names.join() : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`;
}
