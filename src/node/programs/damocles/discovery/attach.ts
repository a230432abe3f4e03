/** What `init --attach damocles` configures and prints. */
import type { Table } from '../../../base/config/load/normalize.ts';
import type { Attachment } from '../../common/discovery.ts';
import type { Findings } from '../../common/findings.ts';

/** The manager runs either ext-provers or worker-provers, and the mesh follows the choice that it finds. */
export function attach(findings: Findings, home: string): Attachment {
	const file = findings.get('extProverFile');
	if (file === undefined) {
		// An entry has an address only if its manager runs on this machine.
		const found = (findings.get('records') ?? []).flatMap(({ api }) => api as Table[]).map(({ url }) => String(url));
		const managers = found.length > 0 ? found : ['/ip4/127.0.0.1/tcp/1789'];
		return {
			sections: { damocles_worker: { managers } },
			steps: [
				`If the manager with --poster is not at ${managers.join(', ')}, correct damocles_worker.managers in this node's config.toml and restart the node.`,
				'Restart the manager with `damocles-manager daemon run --poster --worker-prover` and your other flags. Until then, the node warns that its adapter is disconnected. In this mode it computes WinningPoSt itself. To move that to the mesh too, see docs/adapters.md#damocles.',
			],
		};
	}
	const entry = (table: string, stage: string, concurrent: number): string =>
		`[[${table}]]\nBin = "poster-node"\nArgs = ["ext-prover", "${stage}", "--home", ${JSON.stringify(home)}]\nConcurrent = ${concurrent}\nReadyTimeoutSecs = 15`;
	return {
		sections: {},
		steps: [
			`Keep a copy of ${file}, and replace its entries with:\n${entry('WdPost', 'window_post', 8)}\n${entry('WinPost', 'winning_post', 2)}`,
			`Unless the manager runs as root, its user must own ${home}, or it does not start. To give it the home, see docs/service.md#run-as-another-user.`,
			'Restart the manager with --ext-prover. Until then, the mesh reports that it has no adapter.',
		],
	};
}
