/** Runs the example in docs/development/testing.md, so that it still works when somebody copies it. */
import { blocksOf } from '../support/guides.ts';
import { page } from '../support/pages.ts';

const [example] = blocksOf(page('development/testing').split('### Whole nodes')[1], 'ts');
const source = example.replace('../../sim/whole/world.ts', import.meta.resolve('../sim/whole/world.ts'));
await import(`data:text/javascript,${encodeURIComponent(source)}`);
