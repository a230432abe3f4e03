/**
 * Advice for restarting lotus-miner or Damocles during a deadline. Both send several partitions in one message, a
 * "batch". If they can read no sector of a partition, they leave it out and send the rest. A restart makes them try
 * again, but with the whole batch, and the chain refuses a message with a partition that is already proven.
 */

/**
 * Advises one message per partition for that restart. `section` is where the program's config file has that setting.
 */
export function splitBatchesAdvice(section: string): string {
	return `If part of the deadline has landed, set MaxPartitionsPerPoStMessage = 1 under [${section}] for that restart, or the chain may refuse the rest.`;
}
