/**
 * Reads a plain object whose keys are a user's text, such as the names of members, hosts or variables. `table[key]`
 * would also find what every object inherits, and so return a function for a member named "constructor".
 */
export function ownValue<T>(table: Readonly<Record<string, T>> | undefined, key: string): T | undefined {
	return table !== undefined && Object.hasOwn(table, key) ? table[key] : undefined;
}
