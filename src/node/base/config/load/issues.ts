/**
 * Turns the errors that zod finds in a config into messages that name the option, such as:
 *
 *     prover: unknown option "slot"; did you mean "slots"?
 *
 * A message never quotes a value, which could be a secret. The valid names come from the schema, which `unwrap` helps
 * to walk.
 */
import { distance } from 'fastest-levenshtein';
import { z } from 'zod';
import { configSchema } from '../schema/schema.ts';

type Issue = z.core.$ZodIssue;

export function explainIssues(issues: readonly Issue[]): string[] {
	return issues.flatMap(explain);
}

function explain(issue: Issue): string[] {
	if (issue.code !== 'unrecognized_keys') return [`${z.core.toDotPath(issue.path)}: ${issue.message}`];
	const isTopLevel = issue.path.length === 0;
	const problem = isTopLevel ? 'unknown option or section' : `${z.core.toDotPath(issue.path)}: unknown option`;
	return issue.keys.map((key) => `${problem} "${redact(key)}"; ${hintFor(key, validKeysAt(issue.path))}`);
}

/** An unknown key may be misspelled, or may stand in the wrong section. */
function hintFor(key: string, validKeys: readonly string[]): string {
	const similarKey = nearest(key, validKeys);
	if (similarKey !== undefined) return `did you mean "${similarKey}"?`;
	const topLevelKeys = validKeysAt([]);
	const sectionsWithKey = topLevelKeys.filter((section) => validKeysAt([section]).includes(key));
	if (sectionsWithKey.length === 1) return `it belongs under [${sectionsWithKey[0]}]; add that line above it`;
	if (topLevelKeys.includes(key)) return 'it belongs above the first section';
	return `expected one of ${validKeys.join(', ')}`;
}

/** The message for a violation that the schema has no text for. */
export function defaultMessage(issue: z.core.$ZodRawIssue): string | undefined {
	switch (issue.code) {
		case 'invalid_type':
			return issue.input === undefined
				? 'is missing'
				: `expected ${TOML_TYPES[issue.expected] ?? `a ${issue.expected}`}`;
		case 'invalid_value':
			return `expected one of ${issue.values.map(String).join(', ')}`;
		case 'too_small':
			return `${issue.origin === 'number' ? 'must' : 'length must'} be at least ${issue.minimum}`;
		case 'too_big':
			return `${issue.origin === 'number' ? 'must' : 'length must'} be at most ${issue.maximum}`;
		default:
			return undefined;
	}
}

const TOML_TYPES: Readonly<Record<string, string>> = {
	int: 'an integer',
	array: 'an array',
	tuple: 'an array',
	object: 'a table',
};

/** Hides a path or name that looks like a pasted token, API info string or exported key. */
export function redact(text: string): string {
	return /[^/]{32}|[{=]|:\//.test(text) ? '(hidden: looks like a secret)' : text;
}

function validKeysAt(path: readonly PropertyKey[]): string[] {
	let schema: unknown = configSchema;
	for (const key of path) {
		const inner = unwrap(schema);
		if (inner instanceof z.ZodArray) schema = inner.element;
		else if (inner instanceof z.ZodObject) schema = inner.shape[String(key)];
	}
	const inner = unwrap(schema);
	return inner instanceof z.ZodObject ? Object.keys(inner.shape) : [];
}

/** Strips defaults, optionals and transforms from a schema. Of a union, it returns the alternative for `value`. */
export function unwrap(schema: unknown, value?: unknown): unknown {
	if (schema instanceof z.ZodUnion) return alternativeFor(schema, value) ?? schema;
	if (schema instanceof z.ZodOptional || schema instanceof z.ZodDefault || schema instanceof z.ZodPrefault) {
		return unwrap(schema.unwrap(), value);
	}
	if (!(schema instanceof z.ZodPipe)) return schema;
	return unwrap(schema.in instanceof z.ZodTransform ? schema.out : schema.in, value);
}

/** Prefers the array. `prover.slots` is a count or an array, so a numeric `value` selects the count. */
function alternativeFor({ options }: z.ZodUnion, value: unknown): unknown {
	const ofType = (type: new (...args: never[]) => unknown): unknown => options.find((option) => option instanceof type);
	const array = ofType(z.ZodArray);
	if (array === undefined) return typeof value === 'object' ? ofType(z.ZodObject) : undefined;
	const isNumeric = typeof value === 'number' || (typeof value === 'string' && /^\s*\d+\s*$/.test(value));
	return isNumeric ? (ofType(z.ZodNumber) ?? array) : array;
}

/** The closest name, if at most two of its letters differ, as after a swap, or at most a third. */
export function nearest(text: string, names: readonly string[]): string | undefined {
	const ranked = names
		.map((item) => ({ item, distance: distance(text, item) }))
		.sort((a, b) => a.distance - b.distance);
	const best = ranked[0];
	return best !== undefined && best.distance <= Math.max(2, Math.floor(best.item.length / 3)) ? best.item : undefined;
}
