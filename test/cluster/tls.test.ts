// Tier: long

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type IncomingMessage } from 'node:http';
import { request } from 'node:https';
import path from 'node:path';
import { test } from 'node:test';
import { connect, type TLSSocket } from 'node:tls';

import {
  Authority,
  CertificateFolder,
  type CertificateOptions,
} from '../../src/base/net/certificates.suite.ts';
import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { ELECTION_ARGS, until } from './nodes.ts';
import { Program } from './program.ts';

/** An HTTPS response. */
interface Answer {
  readonly status: number;
  readonly location: string;
  readonly text: string;
}

const HOST = '127.0.0.1';
const CLIENT: CertificateOptions = { commonName: 'app' };

/** A cluster of processes that use mutual TLS for clients and peers. */
class SecureCluster implements AsyncDisposable {
  readonly authority = new Authority('cluster');
  readonly folder = new CertificateFolder();
  readonly ports: readonly number[];
  readonly nodes: Program[] = [];
  readonly #ca = this.folder.write('ca.crt', this.authority.cert);
  readonly #client = this.authority.issue(CLIENT);

  constructor(ports: readonly number[]) {
    this.ports = ports;
  }

  /** Starts node `at` with a new certificate that has the given `fields` and `issuer`. */
  start(
    at: number,
    options: readonly string[],
    fields: Partial<CertificateOptions> = {},
    issuer = this.authority,
  ): Program {
    const { cert, key } = this.renew(at, fields, issuer);
    const files = (kind: string): string[] => [
      `--${kind}-cert`,
      cert,
      `--${kind}-key`,
      key,
      `--${kind}-ca`,
      this.#ca,
      `--${kind}-verify-client`,
    ];
    const addresses = ['--http', this.address(at, 0), '--peer', this.address(at, 1)];
    const data = path.join(this.folder.path, `data${at}`);
    const own = ['--id', `n${at}`, '--data', data, ...addresses];
    const node = new Program(['serve', ...own, ...files('http'), ...files('peer'), ...options]);
    this.nodes.push(node);
    return node;
  }

  /** Issues a new certificate for node `at` and writes it to the node's certificate files. */
  renew(at: number, fields: Partial<CertificateOptions> = {}, issuer = this.authority) {
    const issued = issuer.issue({ commonName: `n${at}`, names: [HOST], ...fields });
    return this.folder.pair(`n${at}`, issued);
  }

  address(at: number, kind: 0 | 1): string {
    return `${HOST}:${this.ports[2 * at + kind] ?? 0}`;
  }

  /** Sends a request to node `at` with a client certificate. */
  async ask(at: number, target: string, body: string | null = null): Promise<Answer> {
    const asked = request(`https://${this.address(at, 0)}${target}`, {
      method: body === null ? 'GET' : 'POST',
      headers: { 'Content-Type': 'application/json' },
      ca: this.authority.cert,
      agent: false,
      ...this.#client,
    });
    asked.end(body ?? undefined);
    const [response] = (await once(asked, 'response')) as [IncomingMessage];
    let text = '';
    for await (const chunk of response) text += String(chunk);
    return { status: response.statusCode ?? 0, location: response.headers.location ?? '', text };
  }

  /** Returns the common name of the certificate that node `at` presents to clients. */
  async shown(at: number): Promise<unknown> {
    const [host, port] = this.address(at, 0).split(':');
    const options = { host, port: Number(port), ca: this.authority.cert, ...this.#client };
    const socket: TLSSocket = connect(options);
    await once(socket, 'secureConnect');
    const { CN } = socket.getPeerCertificate().subject;
    socket.destroy();
    return CN;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.nodes.map((node) => node[Symbol.asyncDispose]()));
    this.folder[Symbol.dispose]();
  }
}

test('three nodes form a cluster over mutual TLS and reject untrusted certificates', async () => {
  await using cluster = new SecureCluster(await findFreePorts(10));
  const initialNodes = [0, 1, 2];
  const join = initialNodes.map((at) => cluster.address(at, 1)).join();
  for (const at of initialNodes)
    cluster.start(at, ['--bootstrap-expect', '3', '--join', join, ...ELECTION_ARGS]);
  await Promise.all(cluster.nodes.map((node) => node.prints(/ serves https:\/\/127\.0\.0\.1:/)));
  for (const at of initialNodes)
    await until(
      'a ready node',
      async () => (await cluster.ask(at, '/readyz')).status === 200 || null,
    );
  const made = await cluster.ask(1, '/db/execute', '["CREATE TABLE t (x)"]');
  assert.equal(made.text, '{"results":[{}]}');

  const { text } = await cluster.ask(0, '/nodes');
  const known = JSON.parse(text) as Record<string, { api_addr: string; leader: boolean }>;
  const urls = initialNodes.map((at) => `https://${cluster.address(at, 0)}`);
  assert.deepEqual(
    Object.values(known).map((node) => node.api_addr),
    urls,
  );
  const leader = Object.values(known).findIndex((node) => node.leader);
  const insert = '["INSERT INTO t VALUES(1)"]';
  const redirected = await cluster.ask((leader + 1) % 3, '/db/execute?redirect', insert);
  assert.equal(redirected.status, 301);
  assert.equal(redirected.location, `${urls[leader]}/db/execute?redirect`);

  const other = cluster.start(3, ['--join', join], {}, new Authority('stranger'));
  cluster.start(4, ['--join', join], { names: ['db9.example'] });
  await until('both invalid certificates to be rejected', () => {
    const isOtherTold = /TLS: the remote certificate was issued by an untrusted/.test(other.stderr);
    const inside = cluster.nodes.slice(0, 3).map(({ stderr }) => stderr);
    const isNamed = inside.some((lines) => /for db9.example, expected 127.0.0.1/.test(lines));
    return isOtherTold && isNamed ? true : null;
  });
  assert.equal(Object.keys(JSON.parse((await cluster.ask(0, '/nodes')).text)).length, 3);
});

test('a replaced certificate is used without a restart', async () => {
  await using cluster = new SecureCluster(await findFreePorts(2));
  await cluster.start(0, []).prints(/ serves /);
  assert.equal(await cluster.shown(0), 'n0');
  cluster.renew(0, { commonName: 'renewed' });
  await until('the renewed certificate', async () =>
    (await cluster.shown(0)) === 'renewed' ? true : null,
  );
});

test('a node with an invalid certificate reports the problem and does not start', async () => {
  await using cluster = new SecureCluster(await findFreePorts(2));
  const missing = path.join(cluster.folder.path, 'missing.crt');
  const node = cluster.start(0, ['--http-cert', missing]);
  const { code, stderr } = await node.ended();
  assert.equal(code, 1);
  assert.match(
    stderr,
    /^quorlite: Cannot use .*missing.crt as certificate: there is no such file$/m,
  );
});
