import { z } from 'zod';
import { optionDocs, sectionDocs } from './fields.ts';

export const precheck = z
	.strictObject({
		sectors_per_minute: z.int().min(0).max(1_000_000).default(1200).register(optionDocs, {
			what: 'Maximum rate at which this chain node has sectors challenged, for all miners together.',
			unit: 'sectors per minute (0 turns pre-checks off)',
			trade:
				'A check costs the storage node one vanilla proof. The default covers 1.7 million sectors a day, or half of that for one miner outside active mode.',
		}),
	})
	.register(sectionDocs, {
		what: 'Checks sectors with random challenges before their deadline. Applies to chain nodes.',
	});
