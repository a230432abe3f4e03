/**
 * The real command line, with one file per subject. They run in one process and share its resident CLI, because loading
 * the program costs more than most commands. Each file also runs alone with `node --test`.
 */
import './cli-commands/bad-input.ts';
import './cli-commands/hangups.ts';
import './cli-commands/output.ts';
import './cli-commands/proofs.ts';
import './cli-commands/roster.ts';
import './cli-commands/running-node.ts';
