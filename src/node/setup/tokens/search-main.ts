/** The process that `searchMachine` starts. It prints the tokens that can sign at the full nodes in its arguments. */
import { findTokens } from './local-tokens.ts';

const found = await findTokens(process.argv.slice(2), 'sign', process.env);
process.stdout.write(JSON.stringify(found));
