/** Takes the given lock, prints the outcome, and holds the lock until stdin closes. */
import { lockHome } from '../../../../../src/node/base/home/lock.ts';

try {
	await lockHome(process.argv[2] as string);
	console.log('locked');
	process.stdin.resume();
} catch (error) {
	console.log(error instanceof Error && 'code' in error ? error.code : error);
}
