/** Names several miners in a sentence. */
const MINERS_NAMED = 3;

/** `f01000`, `f01000 and f01001`, or `f01000, f01001, f01002 and 37 more miners`. */
export function minersText(addresses: readonly string[]): string {
	const more = addresses.length - MINERS_NAMED;
	const names = more > 1 ? [...addresses.slice(0, MINERS_NAMED), `${more} more miners`] : addresses;
	return names.length < 2 ? names.join() : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`;
}
