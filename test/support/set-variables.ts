import type { TestContext } from 'node:test';

/** Sets variables of this process until the test ends. */
export function setVariables(t: TestContext, variables: Record<string, string>): void {
	for (const [name, value] of Object.entries(variables)) {
		const before = process.env[name];
		process.env[name] = value;
		t.after(() => {
			if (before === undefined) delete process.env[name];
			else process.env[name] = before;
		});
	}
}
