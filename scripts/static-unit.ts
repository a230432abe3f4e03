/** Writes bootstrap/poster-node.service with the code of `poster-node service`. A test compares them. */
import { writeFileSync } from 'node:fs';
import { DEFAULT_UNIT, unitText } from '../src/cli/service/unit.ts';
import { defaultParams } from '../src/node/base/config/config.ts';
import { SERVICE_HOME, SERVICE_USER } from '../src/node/base/home/location.ts';
import { secretFiles } from '../src/node/programs/index.ts';

const HEADER = `# The unit for a node with the default paths. \`poster-node service\` writes one that fits your config.
# See docs/service.md#the-static-unit. \`npm run docs\` generates this file.

`;

export function defaultUnit(...program: readonly string[]): string {
	return unitText({
		name: DEFAULT_UNIT,
		user: SERVICE_USER,
		program,
		home: SERVICE_HOME,
		writable: [{ path: defaultParams({}), use: 'parameters' }],
		view: { mounted: [], hidden: secretFiles([]) },
		gpu: true,
	});
}

export const STATIC_UNIT = HEADER + defaultUnit('/usr/bin/env', 'poster-node');

if (import.meta.main) writeFileSync(new URL('../bootstrap/poster-node.service', import.meta.url), STATIC_UNIT);
