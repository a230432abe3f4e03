/** Generates the option reference of docs/config.md from the schema. */
import { z } from 'zod';
import { reloadCondition } from '../src/node/base/config/reload/reloadable.ts';
import { type OptionDoc, optionDocs } from '../src/node/base/config/schema/fields.ts';
import { headerOf, registered, type Section, sections, toml } from '../src/node/base/config/show/template.ts';

interface Option {
	readonly key: string;
	readonly doc: OptionDoc;
	/** The default as TOML, or `none` or `required`. */
	readonly fallback: string;
}

/** Renders all options as Markdown. */
export function configReference(): string {
	/** The section that has described each option. Two sections share Curio's settings. */
	const described = new Map<OptionDoc, Section>();
	const describe = (section: Section, option: Option): string => {
		const first = described.get(option.doc);
		if (first !== undefined) return `### \`${option.key}\`\n\nAs [under \`${headerOf(first)}\`](#${first.name}).\n`;
		described.set(option.doc, section);
		return optionReference(section, option);
	};
	return sections()
		.map((section) => {
			const title = section.name === '' ? '## Top-level options' : `## \`${headerOf(section)}\`\n\n${section.what}`;
			const options = Object.entries(section.options).map(([key, schema]) => optionOf(key, schema));
			return [`${title}\n`, ...options.map((option) => describe(section, option))].join('\n');
		})
		.map(linkPages)
		.join('\n');
}

/** Descriptions name a page by its path, because some also become comments in config.toml. The reference links to it. */
function linkPages(text: string): string {
	return text.replaceAll(/docs\/([\w/-]+\.md(?:#[\w-]+)?)/g, '[$1]($1)');
}

function optionReference({ name }: Section, { key, doc, fallback }: Option): string {
	const byDefault = { none: '', required: '- Required\n' }[fallback] ?? `- Default: \`${fallback}\`\n`;
	const example = doc.example === undefined ? '' : `- Example: \`${doc.example}\`\n`;
	const change = reloadText(name === '' ? key : `${name}.${key}`);
	// The default shows what kind of value these take.
	const value = ['true or false', 'count'].includes(doc.unit) && byDefault !== '' ? '' : `- Value: ${doc.unit}\n`;
	return `### \`${key}\`\n\n${doc.what} ${doc.trade}\n\n${value}${byDefault}${example}${change}`;
}

function reloadText(key: string): string {
	const condition = reloadCondition(key);
	if (condition === undefined) return '';
	return `- Reloadable${condition === null ? '' : `, ${condition.text}`}\n`;
}

function optionOf(key: string, schema: z.ZodType): Option {
	const fallback = schema instanceof z.ZodOptional ? 'none' : defaultOf(schema);
	return { key, doc: registered(schema, optionDocs), fallback };
}

function defaultOf(schema: z.ZodType): string {
	if (schema instanceof z.ZodPipe) return defaultOf(schema.in as z.ZodType);
	return schema instanceof z.ZodDefault || schema instanceof z.ZodPrefault ? toml(schema.def.defaultValue) : 'required';
}
