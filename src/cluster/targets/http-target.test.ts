import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';

import { DEFAULT_SINK } from '../../sqlite/request/sink-settings.ts';
import { openHttp } from './http-target.ts';

test('send() follows 307 and 308, and reports how long a receiver asks it to pause', async (t) => {
  const seen: string[] = [];
  const [own = '', other = ''] = await Promise.all(
    [0, 1].map(async () => {
      const server = createServer((request, response) => {
        const { pathname, searchParams } = new URL(request.url ?? '', 'http://a');
        void text(request).then((body) => {
          seen.push(`${pathname} ${body} ${request.headers.authorization ?? 'anonymous'}`);
          response.writeHead(Number(pathname.slice(1)), Object.fromEntries(searchParams)).end();
        });
      });
      t.after(() => server.close());
      await once(server.listen(0, '127.0.0.1'), 'listening');
      return `127.0.0.1:${(server.address() as AddressInfo).port}`;
    }),
  );
  const send = async (path: string): Promise<void> => {
    const url = `http://a:b@${own}${path}`;
    const target = openHttp(url, { ...DEFAULT_SINK, url });
    await target.send({ messages: [], body: '[]' }, t.signal).finally(() => void target.close());
  };
  await send(`/308?location=http://${own}/307?location=http://${other}/204`);
  assert.deepEqual(seen, ['/308 [] Basic YTpi', '/307 [] Basic YTpi', '/204 [] anonymous']);
  await assert.rejects(send('/307?location=%23'), /more than 10 times/);
  await assert.rejects(send('/302?location=/200'), /302\. Only 307 and 308 are followed/);
  await assert.rejects(send('/413'), /Set "bytesMax"/);
  await assert.rejects(send('/429?retry-after=60'), { pauseMs: 60_000 });
  const date = 'Fri, 01 Jan 2100 00:00:00 GMT';
  await assert.rejects(send(`/503?retry-after=${date}`), { pauseMs: 3_600_000 });
});
