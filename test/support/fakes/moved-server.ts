/** Preload as `--import moved-server.ts?from=ORIGIN&to=ORIGIN` to send a process's requests for one server to another. */
import http from 'node:http';
import { syncBuiltinESMExports } from 'node:module';

const { from, to } = Object.fromEntries(new URL(import.meta.url).searchParams);
const { fetch } = globalThis;
globalThis.fetch = (url, init) => fetch(url instanceof URL ? url.href.replace(from, to) : url, init);
// Calls of JSON-RPC do not use `fetch`.
const { request } = http;
http.request = (url, ...rest) => request(typeof url === 'string' ? url.replace(from, to) : url, ...rest);
syncBuiltinESMExports();
