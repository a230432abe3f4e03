/** What `init --attach damocles` configures and prints. */
import type { Attachment } from '../../common/discovery.ts';
import type { Findings } from '../../common/findings.ts';

/** The manager runs either ext-provers or worker-provers, and the mesh follows the choice that it finds. */
export function attach(findings: Findings, home: string): Attachment {
	const file = findings.get('extProverFile');
	if (file === undefined) {
		return {
			sections: { damocles_worker: { managers: ['/ip4/127.0.0.1/tcp/1789'] } },
			steps: [
				"If the manager is not at 127.0.0.1:1789, correct damocles_worker.managers in this node's config.toml and restart the node.",
				'Restart the manager with `damocles-manager daemon run --poster --worker-prover` and your other flags. In this mode it computes WinningPoSt itself. To move that to the mesh too, see docs/adapters.md#damocles.',
			],
		};
	}
	const entry = (table: string, stage: string, concurrent: number): string =>
		`[[${table}]]\nBin = "poster-node"\nArgs = ["ext-prover", "${stage}", "--home", ${JSON.stringify(home)}]\nConcurrent = ${concurrent}\nReadyTimeoutSecs = 15`;
	return {
		sections: {},
		steps: [
			`Keep a copy of ${file}, and replace its entries with:\n${entry('WdPost', 'window_post', 8)}\n${entry('WinPost', 'winning_post', 2)}`,
			'Restart the manager with --ext-prover. It must run as the same user as this node. Until then, the mesh reports that it has no adapter.',
		],
	};
}
