// Serves the page: `npm install`, then `node serve.mjs [PORT]`. See docs/reference/replicas.md.

import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';

const FILES = new Map([
  ['/', ['text/html', new URL('index.html', import.meta.url)]],
  [
    '/sync.js',
    ['text/javascript', new URL(import.meta.resolve('@tursodatabase/sync-wasm/bundle'))],
  ],
]);

const server = createServer((request, response) => {
  const [type, file] = FILES.get(request.url.split('?')[0]) ?? [];
  if (file === undefined) return response.writeHead(404).end();
  // The client uses shared memory, which a browser allows only with these two policies.
  response.setHeader('Cross-Origin-Opener-Policy', 'same-origin');
  response.setHeader('Cross-Origin-Embedder-Policy', 'require-corp');
  return response.writeHead(200, { 'Content-Type': type }).end(readFileSync(file));
}).listen(Number(process.argv[2] ?? 8080), '127.0.0.1', () => {
  console.log(`http://127.0.0.1:${server.address().port}`);
});
