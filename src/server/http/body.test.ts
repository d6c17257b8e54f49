import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';

import { piecesOfBody } from './body.ts';
import { RawClient } from './raw-client.suite.ts';

const BODY_BYTES = 1_048_576;

async function refuseAfterOnePiece(request: IncomingMessage): Promise<void> {
  const pieces = piecesOfBody(request);
  await pieces.next();
  await pieces.return(undefined);
}

test('piecesOfBody() leaves the connection usable if an upload is refused midway', async () => {
  await using server = createServer((request, response) => {
    void refuseAfterOnePiece(request).then(() => response.end(request.url));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  await using client = await RawClient.connect(`127.0.0.1:${port}`);
  for (const path of ['/first', '/second']) {
    client.write(`POST ${path} HTTP/1.1\r\nHost: a\r\nContent-Length: ${BODY_BYTES}\r\n\r\n`);
    client.write(Buffer.alloc(BODY_BYTES));
    assert.ok((await client.answer()).endsWith(path));
  }
});
