import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { test } from 'node:test';

import { type ErrorCode, QuorliteError } from '../../../base/pure/errors.ts';
import { encodeJson } from '../formats.ts';
import { CraqClient } from './client.ts';
import { serveClients } from './http.ts';

test('CraqClient replaces an expired request id only if the write cannot have run', async (t) => {
  const errors: ErrorCode[] = [];
  const ids = new Set<string>();
  const clients = serveClients((request) => {
    if (request.kind === 'transact') ids.add(request.id);
    const code = errors.shift();
    if (code !== undefined) throw new QuorliteError(code, 'refused');
    return Promise.resolve(encodeJson({ versions: [1], items: [] }));
  });
  const server = createServer((socket) => clients.accept(socket)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const kv = new CraqClient({ node: `127.0.0.1:${port}`, timeoutMs: 60_000 });
  t.after(() => {
    kv.close();
    clients.close();
    server.close();
  });
  errors.push('forgotten');
  assert.deepEqual([await kv.write('k', 'x'), ids.size], [1, 2]);
  errors.push('unknown-outcome', 'forgotten');
  await assert.rejects(kv.write('k', 'x'), { code: 'unknown-outcome' });
  assert.equal(ids.size, 3);
});
