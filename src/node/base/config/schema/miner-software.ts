/** The [[miner_software]] list: which program proves each miner, and where the node can observe it. */
import { z } from 'zod';
import { PROGRAM_KINDS, type ProgramKind } from '../../../../domain/program-kinds.ts';
import { endpoint } from './adapters.ts';
import { curioSettings } from './curio.ts';
import { apiInfo, miner, optionDocs, path, sectionDocs } from './fields.ts';

const servers = z
	.array(
		z.union([endpoint, z.strictObject({ url: apiInfo.trim(), token_file: path.optional() })], {
			error: 'expected a URL, an API info string, or { url = URL, token_file = path }',
		}),
	)
	.max(1024);

/** The options that apply to only one program. */
const PROGRAM_OF_OPTION: Readonly<Record<string, ProgramKind>> = {
	repo: 'lotus',
	config_file: 'damocles',
	max_fee_fil: 'curio',
	maximize_fee_cap: 'curio',
	addresses: 'curio',
};

const entry = z
	.strictObject({
		program: z.enum(PROGRAM_KINDS).register(optionDocs, {
			what: 'The program: lotus-miner, Curio or Damocles.',
			unit: 'lotus, curio or damocles',
			trade: 'It decides how the node checks the program and its funds, and whose commands the alarms show.',
			example: '"curio"',
		}),
		miners: z.array(miner).min(1).max(1024).register(optionDocs, {
			what: 'The miners that it proves.',
			unit: 'miner addresses',
			trade: 'Write one entry for each lotus-miner, each Curio cluster and each damocles-manager.',
			example: '["f01000"]',
		}),
		api: servers.default([]).register(optionDocs, {
			what: "The program's API. For Curio, list every machine that proves or stores sectors.",
			unit: 'list of APIs',
			trade: 'Read permission suffices. Without an API, the node notices a dead program only when a proof is late.',
			example: '["http://192.0.2.11:12300", "http://192.0.2.12:12300"]',
		}),
		full_nodes: servers.default([]).register(optionDocs, {
			what: 'The full nodes that the program itself uses. The node checks that they follow the chain.',
			unit: 'list of APIs',
			trade: 'Read permission suffices. A full node that only the mesh uses belongs under [chain].',
			example: '["http://192.0.2.7:1234/rpc/v1"]',
		}),
		repo: path.optional().register(optionDocs, {
			what: "lotus-miner's repo. The node reads the proving and fee settings from its config.toml.",
			unit: 'path',
			trade: 'Without it, the node assumes the defaults of lotus-miner.',
			example: '"~/.lotusminer"',
		}),
		config_file: path.optional().register(optionDocs, {
			what: 'sector-manager.cfg of Damocles. The node reads the senders and the fee cap from it.',
			unit: 'path (default: storage.damocles_config)',
			trade: 'Without it, the node assumes the defaults of Damocles.',
			example: '"~/.damocles-manager/sector-manager.cfg"',
		}),
		...curioSettings,
	})
	.superRefine((record, context) => {
		const refuse = (key: string, message: string): void => context.addIssue({ code: 'custom', path: [key], message });
		for (const [key, value] of Object.entries(record)) {
			const program = PROGRAM_OF_OPTION[key] ?? record.program;
			if (value !== undefined && program !== record.program) refuse(key, `applies only to program = "${program}"`);
		}
		if (record.program === 'lotus' && record.miners.length > 1)
			refuse('miners', 'a lotus-miner proves one miner, so write one [[miner_software]] entry for each');
	})
	.register(sectionDocs, {
		what: 'The program that proves your miners today, with or without an adapter. See docs/programs.md.',
	});

export const minerSoftware = z
	.array(entry)
	.max(1024)
	.superRefine((records, context) => {
		const seen = new Set<number>();
		for (const [index, { miners }] of records.entries()) {
			if (miners.some((id) => seen.has(id))) {
				const message = 'an earlier entry has one of these miners; keep the entry of the program that proves it';
				context.addIssue({ code: 'custom', path: [index, 'miners'], message });
			}
			for (const id of miners) seen.add(id);
		}
	});
