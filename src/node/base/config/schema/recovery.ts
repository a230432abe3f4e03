/** The [recovery] section. */

import { z } from 'zod';
import { limits } from '../../../../domain/limits.ts';
import { optionDocs, sectionDocs } from './fields.ts';

export const recovery = z
	.strictObject({
		enabled: z.boolean().default(true).register(optionDocs, {
			what: 'Check faulty sectors before their fault cutoff, and declare the good ones recovered.',
			unit: 'true or false',
			trade: 'To switch recovery off, set it to false on every submitter. `poster-node recover` still works.',
		}),
		max_partitions: z.int().min(1).max(limits.addressedPartitions).default(10).register(optionDocs, {
			what: 'Maximum partitions in one recovery message.',
			unit: 'partitions',
			trade: 'A sender lands one recovery every two epochs, so a low limit slows a large recovery.',
		}),
		max_sectors: z.int().min(1).max(limits.addressedSectors).default(limits.addressedSectors).register(optionDocs, {
			what: 'Maximum sectors in one recovery message.',
			unit: 'sectors',
			trade: 'The remaining sectors go into further messages. A message that needs too much gas is split anyway.',
		}),
	})
	.register(sectionDocs, { what: 'Recovery of faulty sectors on a submitter.' });
