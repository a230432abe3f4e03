/**
 * Most of a small node's CPU time goes to polling: some 40 background tasks, the ticks of its core, and its heartbeats.
 * The table slows these down, which makes a cell several times cheaper. A node then reacts some seconds later, as one in
 * a large mesh does. No timeout changes. `--real-pace` repeats a cell without any of this.
 */
import { limits } from '../../../../src/domain/limits.ts';
import { Recorder } from '../../../../src/node/base/recorder/recorder.ts';
import { Tasks } from '../../../../src/node/base/runtime/tasks.ts';

const LEAST_PAUSE_MS = 10_000;
/** No proof depends on these tasks within a deadline. */
const BYSTANDERS = /^(addresses|blocks|dashboard|mesh-key|metrics|p-aux|restore|roster-edits)\b/;
const BYSTANDER_PAUSE_MS = 600_000;
const INTERVALS = { tickMs: 1_000, lateTickMs: 2_000, renewMs: 8_000, adapterPollMs: 10_000, syncMs: 30_000 };

function replace(target: object, values: object, undo: DisposableStack): void {
	const before = Object.fromEntries(Object.keys(values).map((key) => [key, target[key]]));
	undo.defer(() => Object.assign(target, before));
	Object.assign(target, values);
}

function slowed(repeat: Tasks['every' | 'onChange']) {
	return function (this: Tasks, name: string, pauseMs: number | (() => number), ...rest) {
		const leastMs = BYSTANDERS.test(name) ? BYSTANDER_PAUSE_MS : LEAST_PAUSE_MS;
		repeat.call(this, name, () => Math.max(leastMs, typeof pauseMs === 'number' ? pauseMs : pauseMs()), ...rest);
	};
}

/** Applies to every node until the result is disposed. */
export function slowPace(): Disposable {
	const undo = new DisposableStack();
	const { prototype } = Tasks;
	replace(prototype, { every: slowed(prototype['every']), onChange: slowed(prototype['onChange']) }, undo);
	replace(Recorder.prototype, { watch: (_event, _now, step) => step(), rest: () => undefined }, undo);
	replace(limits, INTERVALS, undo);
	return undo;
}
