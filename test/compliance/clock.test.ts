import { createClock } from '../../src/io/observe/clock.ts';
import { ProcessClock, VirtualTime } from '../sim/whole/fakes/time.ts';
import { ManualClock } from '../support/manual-clock.ts';
import { clockCompliance } from './clock.ts';

clockCompliance('system', () => {
	const clock = createClock();
	return { clock, pass: (ms) => clock.sleep(ms) };
});

clockCompliance('manual', () => {
	const clock = new ManualClock();
	return { clock, pass: async (ms) => clock.advance(ms) };
});

clockCompliance('virtual', () => {
	const time = new VirtualTime();
	return { clock: new ProcessClock(time), pass: (ms) => time.run(ms) };
});
