/**
 * lotus-miner and Damocles drop a partition from its batch if they can read none of its sectors, and send the rest.
 * After a restart they send the whole batch, and the chain refuses a message with a partition that is already proven.
 */

/** The step that must precede such a restart. `section` is the one of the program's config file. */
export function splitBatchesAdvice(section: string): string {
	return `If part of the deadline has landed, set MaxPartitionsPerPoStMessage = 1 under [${section}] for that restart, or the chain may refuse the rest.`;
}
