/** Copies the dashboard's HTML and CSS into the build, because the compiler emits only modules. */
import { cpSync } from 'node:fs';

const page = (root: string): URL => new URL(`../${root}/node/operations/dashboard/page`, import.meta.url);
cpSync(page('src'), page('dist'), { recursive: true, filter: (file) => !file.endsWith('.ts') });
