/**
 * Loaded with `--expose-internals --import`. Node's test runner tracks every promise, so that it can name the test that
 * caused an uncaught error. A simulation makes millions of promises, and would spend a quarter of its time on that.
 * A runner without isolation enables its hook before it loads any of our code, so only Node's internals can reach it.
 *
 * Without the hook, an uncaught error fails the process instead of one test. `describe` needs the hook, so these tests
 * nest with `t.test`.
 */
import { createRequire } from 'node:module';

const [enabled] = createRequire(import.meta.url)('internal/async_hooks').getHookArrays();
for (const hook of enabled.slice()) hook.disable();
