/** Discovers a machine's setup, and joins a mesh. */

export type { Facts, Findings } from '../programs/common/findings.ts';
export { attachmentFor } from '../setup/discovery/attach.ts';
export { type Draft, draftConfig } from '../setup/discovery/draft.ts';
export { isBesideMiner, joinsBesideMiner, lowPriorityNote } from '../setup/discovery/low-priority.ts';
export { checkWallets } from '../setup/discovery/machine-flags.ts';
export { surveySoftware } from '../setup/discovery/software.ts';
export {
	missingLayers,
	type Survey,
	type SurveyFlags,
	surveyChain,
	surveyMachine,
	surveyMiner,
} from '../setup/discovery/survey.ts';
export { tokenNotes } from '../setup/discovery/token-notes.ts';
export { findWorkerLists, saveWorkerLists } from '../setup/discovery/workers.ts';
export { awaitAdmission } from '../setup/join/await-admission.ts';
export { readInviteArgument } from '../setup/join/invite-argument.ts';
export { MAX_SLOTS } from '../setup/join/messages.ts';
export { redeem, type Welcome } from '../setup/join/redeem.ts';
