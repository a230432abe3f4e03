/** Writes bootstrap/poster-node.service with the code of `poster-node service`. A test compares them. */
import { writeFileSync } from 'node:fs';
import { DEFAULT_UNIT, unitText } from '../src/cli/service/unit.ts';
import { defaultParams } from '../src/node/base/config/config.ts';

const HEADER = `# The unit for a node with the default paths. \`poster-node service\` writes one that fits your config.
# See docs/service.md#the-static-unit. \`npm run docs\` generates this file.

`;

export const STATIC_UNIT =
	HEADER +
	unitText({
		name: DEFAULT_UNIT,
		user: 'poster-node',
		program: ['/usr/bin/env', 'poster-node'],
		home: '/var/lib/poster-node',
		writable: [{ path: defaultParams({}), use: 'parameters' }],
		gpu: true,
	});

if (import.meta.main) writeFileSync(new URL('../bootstrap/poster-node.service', import.meta.url), STATIC_UNIT);
