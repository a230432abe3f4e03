/** Node's usual reporter, but the line of each skipped test ends with the command that runs it. */
import { relative } from 'node:path';
import { spec, type TestEvent } from 'node:test/reporters';

const reporter = new spec();
const report = reporter._transform.bind(reporter);

// Node exports no class to extend, and a composed stream ends the run with an AbortError.
reporter._transform = (event: TestEvent, encoding, done): void => {
	if (event.type === 'test:pass' && event.data.skip && event.data.file !== undefined) {
		const reason = event.data.skip === true ? 'not on this system' : event.data.skip;
		event.data.skip = `${reason}; run it with: npm test -- ${relative('.', event.data.file)}`;
	}
	report(event, encoding, done);
};

export default reporter;
