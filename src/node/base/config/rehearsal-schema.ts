import { z } from 'zod';
import { optionDocs, sectionDocs } from './fields.ts';

export const rehearsal = z
	.strictObject({
		enabled: z.boolean().default(true).register(optionDocs, {
			what: 'Test between deadlines that this node can fetch, prove, verify and submit.',
			unit: 'true or false',
			trade: 'Without it, a fault may first show at a deadline, and the mesh cannot report power as safe.',
		}),
		interval_epochs: z.int().min(1).max(2880).default(6).register(optionDocs, {
			what: 'Pause between two rounds. A change of the roster, members, holdings or slots also starts a round.',
			unit: 'epochs',
			trade: 'A fault raises its alarm up to 7 epochs after the next round.',
		}),
		sectors: z.int().min(1).max(16).default(3).register(optionDocs, {
			what: 'Sectors that a prover fetches from each storage node in a round.',
			unit: 'sectors',
			trade: 'Each costs the storage node one vanilla proof. In a mesh with many provers, each fetches fewer.',
		}),
		proof_interval_epochs: z.int().min(0).max(86_400).default(2880).register(optionDocs, {
			what: 'A slot proves a sample after a start, and when it has made no verified proof for this long.',
			unit: 'epochs (0 turns these proofs off)',
			trade: 'A sample takes as long as a full partition. Only a whole proof reveals damaged parameters or a bad GPU.',
		}),
	})
	.register(sectionDocs, {
		what: 'The continuous rehearsal, which tests each proving step before a deadline needs it.',
	});
