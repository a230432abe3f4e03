/** Writes and restores backups. */

export { type Item, linesOf, readItems } from '../operations/backup/archive.ts';
export { filesElsewhere, storeItems } from '../operations/backup/contents.ts';
export { writeBackup } from '../operations/backup/create.ts';
export { restoreHome } from '../operations/backup/restore.ts';
