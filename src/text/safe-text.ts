/** Removes secrets and control characters from text. Every error and log line passes through here. */

export const HIDDEN = '[hidden]';
/** A shorter secret would also match ordinary words. */
const SHORTEST_SECRET = 8;
/** Secrets come from the config and from reloaded token files. The oldest is dropped first. */
const KNOWN_SECRETS = 256;

/** A JWT, a key from `lotus wallet export` (hex of `{"Type"`) or an invitation. A truncated one matches too. */
const CREDENTIAL =
	/eyJ[\w-]{10,200}\.eyJ[\w.-]*|(?<![A-Za-z0-9])(?:eyJ[\w-]{10}[\w.-]*|7b2254797065\w*|poster-invite\.[\w-]{16,})/g;
/**
 * Secrets that only their position reveals. In order: the token in `TOKEN:ADDRESS` (but not that placeholder), the user
 * and password of a URL, a query parameter, the private key in a wallet's JSON, and the key in mesh.key.
 */
const SECRET_POSITIONS = [
	/(?<![\w.+=-])[\w.+=-]+(?<!\bTOKEN)(?=:(?:\/(?:ip|dns)[46]?\/|(?:ws|http)s?:\/\/))/gi,
	/(?<=:\/\/)[^\s/]+(?=@)/g,
	/(?<=[?&][\w-]{0,16}(?:token|key|secret|password)=)[^\s&'"]+/gi,
	/(?<=PrivateKey\W{1,8})[\w+/=]{8,}/g,
	/(?<=\/base16\/(?:\s|\\+[rn]){1,2})[0-9a-f]+/gi,
];
/** Everything that can move the cursor or reorder text, except the line feed and the tab. */
const CONTROL = /[[\p{Cc}\p{Bidi_Control}\u2028\u2029]--[\n\t]]/gv;

const registeredSecrets = new Set<string>();

/** Hides this exact text from now on. Use it for secrets without a recognizable form. */
export function registerSecret(secret: string): void {
	if (secret.length >= SHORTEST_SECRET) registeredSecrets.add(secret);
	if (registeredSecrets.size > KNOWN_SECRETS)
		registeredSecrets.delete(registeredSecrets.values().next().value as string);
}

export function containsCredential(text: string): boolean {
	return text.search(CREDENTIAL) >= 0;
}

/** Shows control characters as JSON escapes, so valid JSON stays valid. Keeps line feeds and tabs. */
export function escapeControls(text: string): string {
	return text.replace(CONTROL, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

/** Makes a message of several lines safe to print. */
export function safeLines(text: string): string {
	let shown = text;
	for (const secret of [CREDENTIAL, ...registeredSecrets, ...SECRET_POSITIONS])
		shown = shown.replaceAll(secret, HIDDEN);
	return escapeControls(shown);
}

/** Makes text from a peer, a server or a file safe to print within one line. */
export function safeText(text: string): string {
	return safeLines(text.replace(/[\t\r\n]+/g, ' '));
}

/** Applies `safeLines` to each string in a JSON text. */
export function safeJson(json: string): string {
	// Most texts have nothing to hide. An escape sequence could mask the start of a secret.
	if (!json.includes('\\') && safeLines(json) === json) return json;
	return json.replace(/"[^"\\]*(?:\\.[^"\\]*)*"/g, (text) => JSON.stringify(safeLines(JSON.parse(text))));
}
