/**
 * Replicates extension statements: one last-writer-wins value per author and key. This module stores, expires and syncs
 * them without reading their data, so it also carries types that later releases add.
 *
 * To add a type, choose a key prefix, write with `publishExtension` and read with `extensionsOf`. The reader must check
 * the author's role and skip data that it cannot decode.
 */

export { extensionReaders } from './restore.ts';
export { createExtensionsState, type ExtensionsState } from './state.ts';
export * from './statements.ts';
