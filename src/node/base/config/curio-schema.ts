/** The [curio] section. */
import { z } from 'zod';
import { allowList, isLoopback, parseListen } from '../../../compat/listen.ts';
import { optionDocs, parsed, sectionDocs } from './fields.ts';

/** A string that `check` accepts. */
const checked = (check: (text: string) => unknown) =>
	parsed((text) => {
		check(text);
		return text;
	});

export const curio = z
	.strictObject({
		listen: checked(parseListen).default('127.0.0.1:9820').register(optionDocs, {
			what: "Address of the gRPC server. Set Curio's Cuzk.Address to it.",
			unit: 'host:port',
			trade: 'The protocol has no authentication, so an address other than loopback needs allow.',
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
