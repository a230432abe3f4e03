/** Writes the hash of the core's sources into dist/, because the compiled program does not read those sources. */
import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { CORE_VERSION_FILE, coreVersion } from '../src/node/base/recorder/core-version.ts';

writeFileSync(join(resolve(import.meta.dirname, '../dist'), CORE_VERSION_FILE), `${coreVersion()}\n`);
