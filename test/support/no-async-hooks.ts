/**
 * Loaded with `--import`. Node's test runner tracks every promise, so that it can name the test that caused an uncaught
 * error. A simulation makes millions of promises, and would spend a quarter of its time on that.
 *
 * Without the hook, an uncaught error fails the file instead of one test. `describe` needs the hook, so these tests
 * nest with `t.test`.
 */
import { type AsyncHook, createHook } from 'node:async_hooks';

Object.getPrototypeOf(createHook({})).enable = function (this: AsyncHook): AsyncHook {
	return this;
};
