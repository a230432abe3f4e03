/**
 * Parameter files that go bad. `params fetch` accepts only the published files, so a copy of the test file stands in for
 * the download.
 */
import { chmod, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { parameterFiles } from '../../../../src/domain/parameters.ts';
import { BUILT_IN } from '../layouts.ts';
import type { Operator } from '../operator.ts';
import type { Rig } from '../rig.ts';
import type { Fault } from '../trial.ts';

const WINDOW_2KIB = 10;
const NAME = parameterFiles([WINDOW_2KIB], true).find(({ name }) => name.endsWith('.params')).name;
const fileOf = (rig: Rig): string => join(rig.machine('prover-1').params, NAME);

const PARAMETERS = {
	layout: BUILT_IN,
	codes: ['params-unusable'],
	names: (rig) => ['prover-1', rig.machine('prover-1').params],
};

function download(file: string, bytes: Buffer) {
	return (operator: Operator) =>
		operator.told(/params fetch/, () => writeFile(`${file}.part`, bytes).then(() => rename(`${file}.part`, file)));
}

export const PARAMETER_FAULTS: Record<string, Fault> = {
	'params-damaged': {
		...PARAMETERS,
		async inject(rig) {
			const bytes = await readFile(fileOf(rig));
			await rig.node('prover-1').stop();
			const at = bytes.length >> 1;
			await writeFile(fileOf(rig), Buffer.from(bytes).fill(0x5a, at, at + 4096));
			await rig.start('prover-1');
			return download(fileOf(rig), bytes);
		},
	},
	'params-deleted': {
		...PARAMETERS,
		async inject(rig) {
			const bytes = await readFile(fileOf(rig));
			await rm(fileOf(rig));
			return download(fileOf(rig), bytes);
		},
	},
	'params-forbidden': {
		...PARAMETERS,
		needs: 'modes',
		async inject(rig) {
			await chmod(fileOf(rig), 0);
			return (operator) => operator.told(/permission|chmod|chown|readable/i, () => chmod(fileOf(rig), 0o644));
		},
	},
};
