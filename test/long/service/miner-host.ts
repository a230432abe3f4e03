/**
 * Gives a host a miner that belongs to the user lotus. Its files have the modes of Lotus, in a home directory that others
 * cannot enter, as on Ubuntu. The embedded chain stands in for the daemon. The miner answers calls, and proves nothing.
 */
import { join } from 'node:path';
import { DevnetClient } from '../../../src/cli/demo/devnet-client.ts';
import { shellCommand } from '../../../src/text/shell.ts';
import { CLI_MAIN } from '../../support/cli.ts';
import { epochsOf } from '../../support/mesh-bench.ts';
import { ensureNative, ensureParams, ensureSectors } from '../../support/native-fixtures.ts';
import { until } from '../../support/until.ts';
import { type Host, PATIENCE_MS } from './hosts.ts';

export const DAEMON_REPO = '/home/lotus/.lotus';
export const MINER_REPO = '/home/lotus/.lotusminer';
export const TEST_PARAMETERS = '/srv/test-params';
/** Each has one partition. */
export const DEADLINES = [2, 3];

// A host sees only the files that existed when it booted.
const native = await ensureNative();
const parameters = await ensureParams();
const sealed = await ensureSectors(1000, 2 * DEADLINES.length);

const quote = (...words: string[]): string => shellCommand(words);

/** The chain advances only when the test mines. */
export async function createMiner(host: Host): Promise<DevnetClient> {
	const sectors = sealed.sectors.map(({ number, commR }) => {
		return { number, commR, sealProof: 5, deadline: DEADLINES[Math.floor(number / 2)] };
	});
	const genesis = { miners: [{ id: 1000, proofType: 10, periodOffset: 0, sectors }] };
	await host.sh(`install -D -m 644 -t ${TEST_PARAMETERS} ${quote(parameters)}/v28-*
		echo ${quote(JSON.stringify(genesis))} >/srv/genesis.json
		systemd-run -u devnet -E POSTER_NATIVE=${quote(native)} -p StandardOutput=file:/srv/devnet.json -p StandardError=journal \\
			${quote(process.execPath, CLI_MAIN)} devnet --dir /srv/devnet --genesis /srv/genesis.json --host ${host.address} \\
			--start-epoch ${epochsOf(0).open} --epoch-ms 30000 --paused --json --test-parameters ${TEST_PARAMETERS}`);
	const report = (): Promise<string> => host.sh('systemctl is-active -q devnet; cat /srv/devnet.json');
	await until('the devnet runs', async () => (await report()) !== '', PATIENCE_MS, 1000);

	await host.sh(`for repo in ${DAEMON_REPO} ${MINER_REPO}; do
			install -d $repo
			install -d -m 700 $repo/keystore
			install -m 600 /srv/devnet/key-f01000 $repo/keystore/key
			install -m 600 /srv/devnet/token-admin $repo/token
		done
		cd ${DAEMON_REPO}
		printf '[API]\\n[Chainstore]\\n' >config.toml
		printf /ip4/${host.address}/tcp/1234/http >api
		cd ${MINER_REPO}
		printf '[API]\\n[Proving]\\n' >config.toml
		echo '{"StoragePaths": [{"Path": "${MINER_REPO}"}]}' >storage.json
		echo '{"ID": "store", "CanStore": true}' >sectorstore.json
		cp -r --no-preserve=mode ${quote(sealed.dir)}/{sealed,cache} .
		mkdir update update-cache
		touch api
		chown -R lotus: /home/lotus
		chmod 750 /home/lotus
		echo CURIO_DB_PASSWORD=secret >/etc/curio.env
		# poster-node finds the repos through processes with these names.
		for name in lotus lotus-miner; do printf '#!/bin/sh\\nsleep infinity\\nexit\\n' | install /dev/stdin /usr/local/bin/$name; done
		systemd-run -u lotus -p User=lotus lotus daemon`);
	await startMiner(host);
	return new DevnetClient(JSON.parse(await report()), await host.sh(`cat ${DAEMON_REPO}/token`));
}

export async function startMiner(host: Host): Promise<void> {
	await host.sh(`: >${MINER_REPO}/api
		systemd-run -u lotus-miner -p User=lotus lotus-miner run
		systemd-run -u miner-api ${quote(process.execPath, join(import.meta.dirname, 'miner-api.ts'), MINER_REPO)}
		until test -s ${MINER_REPO}/api; do systemctl is-active -q miner-api; sleep 0.5; done`);
}

export async function stopMiner(host: Host): Promise<void> {
	await host.sh('systemctl stop lotus-miner miner-api');
}
