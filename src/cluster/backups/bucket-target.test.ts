import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';

import { BucketTarget } from './bucket-target.ts';

function upload(key: string, id: string): string {
  return `<Upload><Key>${key}</Key><UploadId>${id}</UploadId></Upload>`;
}

test('clean() aborts only abandoned uploads of its own backups', async () => {
  const asked: string[] = [];
  const server = createServer(({ method, url }, response) => {
    asked.push(`${method} ${url}`);
    const uploads = [upload('a/db', 'one+'), upload('a/other', 'two'), upload('b/db', 'three')];
    response.end(method === 'GET' ? `<Result>\n${uploads.join('\n')}</Result>` : '');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const target = new BucketTarget({
    type: 's3',
    accessKeyId: 'a',
    secretAccessKey: 'b',
    endpoint: new URL(`http://127.0.0.1:${port}`),
    region: 'r',
    bucket: 'bucket',
    forcePathStyle: true,
  });
  await target.clean('a/db', new AbortController().signal);
  server.closeAllConnections();
  server.close();
  assert.deepEqual(asked, [
    'GET /bucket/?uploads=&prefix=a%2F',
    'DELETE /bucket/a/db?uploadId=one%2B',
  ]);
});
