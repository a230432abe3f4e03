/** The [rehearsal] section. */

import { z } from 'zod';
import { optionDocs, sectionDocs } from './fields.ts';

export const rehearsal = z
	.strictObject({
		enabled: z.boolean().default(true).register(optionDocs, {
			what: 'Test between deadlines that this node can fetch, prove, verify and submit.',
			unit: 'true or false',
			trade: 'If you turn it off, you may learn of a problem only at a deadline, and no verdict can be safe.',
		}),
		interval_epochs: z.int().min(1).max(2880).default(6).register(optionDocs, {
			what: 'Pause between two rounds of the rehearsal. A change of the members, sectors or slots also starts a round.',
			unit: 'epochs',
			trade: 'A longer pause costs fewer reads, but finds a problem later. Its alarm can take up to 7 more epochs.',
		}),
		sectors: z.int().min(1).max(16).default(3).register(optionDocs, {
			what: 'How many vanilla proofs a prover fetches from each storage node in a round.',
			unit: 'sectors',
			trade: 'In a mesh with many provers, each fetches fewer, to limit the load on the disks.',
		}),
		proof_interval_epochs: z.int().min(0).max(86_400).default(2880).register(optionDocs, {
			what: 'How long a slot may go without a valid proof before it computes a test proof. It also computes one after each start.',
			unit: 'epochs (0 turns these proofs off)',
			trade:
				'A test proof takes as long as a full partition, but nothing shorter reveals damaged parameters or a bad GPU.',
		}),
	})
	.register(sectionDocs, {
		what: 'The continuous rehearsal, which tests each proving step before a deadline needs it.',
	});
