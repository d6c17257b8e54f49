import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, realpathSync, rmSync, symlinkSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { test } from 'node:test';

import { probeHealth } from './health-probe.ts';

const pem = readFileSync(new URL('../../sdk/remote/testdata/node.pem', import.meta.url));

for (const scheme of ['http', 'https'])
  test(`probeHealth() speaks ${scheme} after a PROXY header, only to a target`, async (t) => {
    const web =
      scheme === 'http' ? http.createServer() : https.createServer({ key: pem, cert: pem });
    web.on('request', (request, response) =>
      response.writeHead(Number(request.url?.slice(1))).end(),
    );
    const headers: string[] = [];
    await using server = createServer((socket) => {
      socket.once('readable', () => {
        const bytes = socket.read() as Buffer;
        const [header = ''] = /^PROXY .*\r\n/.exec(bytes.toString('latin1')) ?? [];
        headers.push(header.replace(`${socket.remotePort} `, ''));
        socket.unshift(bytes.subarray(header.length));
        web.emit('connection', socket);
      });
    }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const { port } = server.address() as AddressInfo;
    const target = `127.0.0.1:${port}`;
    await probeHealth(new URL(`${scheme}://${target}/200`), t.signal, {
      proxied: [target],
      user: null,
    });
    await assert.rejects(
      probeHealth(new URL(`${scheme}://${target}/503`), t.signal, { proxied: [], user: null }),
      /503/,
    );
    assert.deepEqual(headers, [`PROXY TCP4 127.0.0.1 127.0.0.1 ${port}\r\n`, '']);
  });

test('probeHealth() can refuse a forwarder that has nothing behind it', async (t) => {
  const answers = ['', 'greeting'];
  await using server = createServer((socket) => {
    socket.on('error', () => {}).resume();
    const answer = answers.shift();
    if (answer !== undefined) socket.end(answer);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const url = new URL(`tcp://127.0.0.1:${(server.address() as AddressInfo).port}`);
  const probe = (wait: Promise<void>) =>
    probeHealth(url, t.signal, { proxied: [], user: null, keepOpen: () => wait });
  await assert.rejects(probe(new Promise(() => {})), /closes each connection at once/);
  await probe(new Promise(() => {}));
  await probe(Promise.resolve());
});

const skip = process.platform !== 'linux' && 'only Linux has volumes';

test('probeHealth() follows no link to the socket of an unknown user', { skip }, async (t) => {
  const folder = realpathSync(mkdtempSync(`${tmpdir()}/quorlite-probe-`));
  t.after(() => rmSync(folder, { recursive: true }));
  await using server = createServer((socket) => socket.destroy()).listen(`${folder}/socket`);
  await once(server, 'listening');
  symlinkSync('socket', `${folder}/link`);
  symlinkSync('.', `${folder}/parent`);
  const probe = (name: string) =>
    probeHealth(new URL(`unix:${folder}/${name}`), t.signal, { proxied: [], user: 'unknown' });
  await probe('socket');
  for (const name of ['link', 'parent/socket']) await assert.rejects(probe(name), /symbolic link/);
});
