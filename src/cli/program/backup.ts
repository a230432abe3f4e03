/** `backup` and `restore`. */
import type { Command } from 'commander';
import { command, pathText } from '../arguments/options.ts';

export function addBackupCommands(root: Command): void {
	command(root, 'backup', "save this node's keys, config and history in one secret file; the node may be running", [
		'backup /mnt/backups/',
	])
		.argument('[file]', 'the file, or a directory for a dated file (default: the current directory)', pathText)
		.action(async (file, options) => (await import('../commands/backup.ts')).backup(options, file));
	command(root, 'restore', 'create a home from a backup; never overwrites one', ['restore chain-1.backup'])
		.argument('<file>', 'a file from `poster-node backup`', pathText)
		.action(async (file, options) => (await import('../commands/backup.ts')).restore(options, file));
}
