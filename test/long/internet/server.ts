/** The far end of link.sh. It serves the file FOLDER/served under /ipfs/, and answers other requests with their protocol. */
import { createReadStream, readFileSync, statSync } from 'node:fs';
import { createSecureServer } from 'node:http2';
import { join } from 'node:path';
import { WebSocketServer } from 'ws';

const [folder] = process.argv.slice(2);
const [key, cert] = ['key.pem', 'certs/ca-certificates.crt'].map((name) => readFileSync(join(folder, name)));
const server = createSecureServer({ key, cert, allowHTTP1: true }, ({ url, httpVersion }, response) => {
	if (!url.startsWith('/ipfs/')) return void response.end(`HTTP/${httpVersion}`);
	const file = join(folder, 'served');
	createReadStream(file).pipe(response.writeHead(200, { 'content-length': statSync(file).size }));
});
new WebSocketServer({ server }).on('connection', (socket) => socket.send('head'));
server.listen(443, '10.57.0.2', () => console.log('ready'));
