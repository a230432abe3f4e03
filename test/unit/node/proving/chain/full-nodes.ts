/** Ways to change what an embedded full node answers. */
import type { TestContext } from 'node:test';
import { RpcEndpoint } from '../../../../../src/io/chain/calls/rpc-endpoint.ts';
import { rpcCall } from '../../../../../src/io/chain/rpc/json-rpc.ts';
import { post } from '../../../../support/fakes/json-server.ts';

/** Makes `method` unknown on every full node, as a proxy does that blocks it. */
export function block(t: TestContext, method: string) {
	const { call } = RpcEndpoint.prototype;
	return t.mock.method(RpcEndpoint.prototype, 'call', function (request, signal) {
		return call.call(this, request.method === method ? { ...request, method: 'Blocked' } : request, signal);
	}).mock;
}

export const setGateway = ({ url, tokens }, isGateway: boolean) =>
	post(url, tokens.admin, rpcCall('Devnet.SetGateway', [0, isGateway]));
