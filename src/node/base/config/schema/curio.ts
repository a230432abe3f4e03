/** The [curio] section. */
import { z } from 'zod';
import { allowList, isLoopback, parseListen } from '../../../../miner-protocols/listen.ts';
import { filAmount, miner, optionDocs, parsed, sectionDocs } from './fields.ts';

/** A string that `check` accepts. */
const checked = (check: (text: string) => unknown) =>
	parsed((text) => {
		check(text);
		return text;
	});

const addresses = z.strictObject({
	miners: z.array(miner),
	reserved: z.array(z.string().trim().max(128)).max(256).default([]),
	disable_worker_fallback: z.boolean().default(false),
	disable_owner_fallback: z.boolean().default(false),
});

/** Copies of the settings in Curio's database. [curio] and [[miner_software]] both take them. */
export const curioSettings = {
	max_fee_fil: filAmount.optional().register(optionDocs, {
		what: "A copy of Curio's Fees.MaxWindowPoStGasFee, with which the mesh checks that Curio can pay.",
		unit: 'FIL',
		trade:
			"The mesh cannot read Curio's database, so update this copy when you change the limit there. Without a copy, the mesh does not know how much Curio may pay.",
		example: '"5 FIL"',
	}),
	maximize_fee_cap: z.boolean().optional().register(optionDocs, {
		what: "A copy of Curio's Fees.MaximizeFeeCap.",
		unit: 'true or false (default: true, as in Curio)',
		trade:
			'If it is true, Curio offers its whole fee limit for each proof, so the sending address must hold that much.',
		example: 'false',
	}),
	addresses: z.array(addresses).max(1024).optional().register(optionDocs, {
		what: "A copy of Curio's [[Addresses]], which tells the mesh whose balance to check. `reserved` lists the addresses of PreCommitControl, CommitControl, DealPublishControl and TerminateControl.",
		unit: '[{ miners = [addresses], reserved = [addresses], disable_worker_fallback = true or false, disable_owner_fallback = true or false }]',
		trade: 'For a miner without an entry, the mesh expects proofs from any of its addresses.',
		example: '[{ miners = ["f01000"], reserved = ["f01234"] }]',
	}),
};

export const curio = z
	.strictObject({
		listen: checked(parseListen).default('127.0.0.1:9820').register(optionDocs, {
			what: "Address of the gRPC server. Set Curio's Cuzk.Address to it.",
			unit: 'host:port',
			trade:
				'The protocol has no authentication. To listen on another address than loopback, you must also set `allow`.',
		}),
		allow: z
			.array(checked((text) => allowList([text])))
			.max(256)
			.default([])
			.register(optionDocs, {
				what: 'Machines that may call, in addition to this one.',
				unit: 'IP addresses or CIDR ranges',
				trade: 'Each of them can occupy every proving slot.',
				example: '["192.0.2.0/24"]',
			}),
		...curioSettings,
	})
	.refine(({ listen, allow }) => allow.length > 0 || isLoopback(parseListen(listen).host), {
		path: ['allow'],
		error:
			'the protocol has no authentication, so list the Curio machines here, such as ["192.0.2.0/24"], or listen on loopback',
		when: ({ issues }) => issues.length === 0,
	})
	.register(sectionDocs, {
		what: "Serves Curio's WindowPoSt and WinningPoSt in place of a cuzk daemon. See docs/adapters.md#curio.",
	});
