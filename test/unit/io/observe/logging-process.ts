/**
 * Run by line-writer.test.ts. Logs to stderr. With `crash` it then throws an uncaught error. Otherwise it prints a line
 * to stdout and runs until SIGTERM.
 */
import { createLog } from '../../../../src/io/observe/log.ts';

const log = createLog({ level: 'info', base: {}, destination: 2 });
for (let turn = 0; turn < 3; turn++) {
	log.info({ turn }, 'before');
	await log.flush();
}
if (process.argv[2] === 'crash') {
	for (let line = 0; line < 100; line++) log.error({ line }, 'last');
	throw new Error('crashed');
}
const running = setInterval(() => log.info({}, 'goes on'), 1);
process.once('SIGTERM', () => {
	clearInterval(running);
	log.info({}, 'ends');
});
console.log('logged');
