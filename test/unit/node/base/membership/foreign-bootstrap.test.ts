import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SERVICE_HOME } from '../../../../../src/node/base/home/location.ts';
import { foreignBootstrap } from '../../../../../src/node/base/membership/foreign-bootstrap.ts';
import { other, self } from '../../../../support/views.ts';

const home = { identity: { id: self }, paths: { root: SERVICE_HOME } };
const roster = { peers: [{ id: self }] };

test("an outdated address beside a member's is no reason to leave the mesh", () => {
	assert.equal(foreignBootstrap(home, roster, [`/p2p/${other}`, `/p2p/${self}`]), undefined);
});

test("the service's user moves its own files, so that a link in its home cannot mislead root", () => {
	assert.match(foreignBootstrap(home, roster, [`/p2p/${other}`]).advice, /sudo -u .* mkdir .*\n +sudo -u .* find /);
});
