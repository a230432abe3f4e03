/**
 * Which releases work together. Members, joining machines and built-in workers of release 0.17 and later are supported.
 * The base protocol has not changed, so an older one would seem to work, but could for example ignore watch mode.
 */
const OLDEST_MINOR = 17;

export const OLDEST_RELEASE = `0.${OLDEST_MINOR}`;

/** `version` is what a program reports, such as "0.16.0". */
export function isOutdatedRelease(version: string): boolean {
	const [major, minor = 0] = version.split('.').map(Number);
	return major === 0 && minor < OLDEST_MINOR;
}
