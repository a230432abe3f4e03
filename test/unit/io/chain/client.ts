/** The chain client and scripted full nodes. Both are closed after the test. */
import type { TestContext } from 'node:test';
import { LotusChain } from '../../../../src/io/chain/lotus-chain.ts';
import { memoryLog } from '../../../support/memory-log.ts';
import { memoryMetrics } from '../../../support/memory-metrics.ts';
import { type NodeScript, scriptedNode } from '../../../support/scripted-node.ts';
import { systemClock } from '../../../support/system-clock.ts';

export function openChain(t: TestContext, options, components = {}): LotusChain {
	const chain = new LotusChain(
		{ clock: systemClock, log: memoryLog(), metrics: memoryMetrics(), ...components },
		options,
	);
	t.after(() => chain.close());
	return chain;
}

export async function startNodes(t: TestContext, ...scripts: readonly NodeScript[]) {
	const nodes = await Promise.all(scripts.map((script) => scriptedNode(script)));
	t.after(() => Promise.all(nodes.map((node) => node.close())));
	return nodes;
}
