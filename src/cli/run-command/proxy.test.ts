import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { test } from 'node:test';

import { localClientsNote, routesOf } from '../../application/proxy/routes.ts';
import { resolveOptions } from '../options/table.ts';
import { settingsOf } from '../serve/serve.ts';
import { runOptions } from './options.ts';
import { rehearseProxy } from './proxy.ts';

async function start(flags: Record<string, string>): Promise<void> {
  const options = resolveOptions(runOptions, { flags, env: {}, envPrefix: '', file: null });
  await rehearseProxy(options, settingsOf(options, {}));
}

test('run refuses a proxy or a gate that cannot work, and says why', async () => {
  await using taken = createServer().listen(0, '127.0.0.1');
  await once(taken, 'listening');
  const listen = `127.0.0.1:${(taken.address() as AddressInfo).port}`;
  const cases: [Record<string, string>, RegExp][] = [
    [{ proxy: listen }, /must be LISTEN=TARGET/],
    [{ proxy: `${listen.split(':')[1]}=127.0.0.1:3` }, /another process uses this port/],
    [{ proxy: '80=/run/app.sock' }, /write a socket as unix:/],
    [{ proxy: `80=unix:/${'a'.repeat(103)}` }, /at most 103 bytes/],
    [{ health: 'unix:app.sock' }, /an absolute path/],
    [{ proxy: '80=3000' }, /must be host:port/],
    [{ proxy: `${listen}=http://127.0.0.1:3` }, /without a scheme/],
    [{ proxy: `${listen}=127.0.0.1:0` }, /from 1 to 65535/],
    [{ proxy: `${listen}=0.0.0.0:3` }, /must be one address/],
    [{ proxy: `${listen}=${listen.replace('127.0.0.1', 'localhost')}` }, /the proxy itself/],
    [{ proxy: `${listen}=127.0.0.1:3,${listen}=127.0.0.1:4` }, /only one target/],
    [{ proxy: `${listen}=127.0.0.1:3`, http: '127.0.0.1:3' }, /is a port of the node/],
    [{ proxy: `${listen}=127.0.0.1:3` }, /another process uses this port/],
    [{ proxy: `${listen}=127.0.0.1:3`, gate: 'true' }, /only with --volume/],
    [{ volume: 'data', gate: 'true' }, /--gate needs --proxy/],
    [{ volume: 'data', gate: 'true', proxyNoHold: 'true' }, /nothing waits for a majority/],
    [{ proxy: '[::1]:9=127.0.0.1:3,[::]:9=127.0.0.1:4' }, /:9 includes \[::1\]:9/],
    [{ proxyNoHold: 'true' }, /--proxy-no-hold needs --proxy/],
    [{ proxyProtocol: 'true' }, /--proxy-protocol needs --proxy/],
  ];
  for (const [flags, message] of cases) await assert.rejects(start(flags), { message });
});

test('routesOf() puts a port without a host on the host of --peer', () => {
  const proxy = runOptions.proxy.parse('8080=127.0.0.1:3000,127.0.0.1:8081=127.0.0.1:3001');
  const listens = routesOf({ proxy, peer: '[fd00::1]:4002' }).map(({ listen }) => listen);
  assert.deepEqual(listens, ['[fd00::1]:8080', '127.0.0.1:8081']);
});

test('localClientsNote() has a note only if remote clients look local', () => {
  const hasNote = (route: string, peer = '127.0.0.1:2', proxyProtocol = false): boolean => {
    const routes = routesOf({ proxy: runOptions.proxy.parse(route), peer });
    return localClientsNote(routes, { proxyProtocol }) !== null;
  };
  for (const route of ['0.0.0.0:80=localhost:3', '[::]:80=[::1]:3', '192.0.2.1:80=unix:/run/a'])
    assert.ok(hasNote(route), route);
  for (const route of ['80=127.0.0.1:3', '[::1]:80=127.0.0.1:3', '0.0.0.0:80=192.0.2.2:3'])
    assert.ok(!hasNote(route), route);
  assert.ok(hasNote('80=127.0.0.1:3', '192.0.2.1:2'));
  assert.ok(!hasNote('80=127.0.0.1:3', '192.0.2.1:2', true));
});
