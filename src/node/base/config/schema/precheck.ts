/** The [precheck] section. */

import { z } from 'zod';
import { optionDocs, sectionDocs } from './fields.ts';

export const precheck = z
	.strictObject({
		sectors_per_minute: z.int().min(0).max(1_000_000).default(1200).register(optionDocs, {
			what: 'How many sectors this chain node may ask the storage nodes to check per minute, for all miners together.',
			unit: 'sectors per minute (0 turns pre-checks off)',
			trade:
				"Each check reads as much as one vanilla proof. The default covers 1.7 million sectors a day. Outside active mode, a miner's checks pause while your miner software reads, so a single miner may get only half of that.",
		}),
	})
	.register(sectionDocs, {
		what: 'Checks sectors with random challenges before their deadline. Applies to chain nodes.',
	});
