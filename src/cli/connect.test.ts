import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { test, type TestContext } from 'node:test';

import { mockTimers } from '../base/system/mock-timers.suite.ts';
import { FakeServer, refusal } from '../sdk/remote/fake-server.suite.ts';
import { connectTo, type Destination } from './connect.ts';

const NOBODY = { token: null, user: null, ca: null, cert: null, key: null, insecure: false };
const TESTDATA = path.join(import.meta.dirname, '../sdk/remote/testdata');
const AUTHORITY = path.join(TESTDATA, 'authority.pem');
const NODE = path.join(TESTDATA, 'node.pem');
const pem = readFileSync(NODE);

/** Keeps the short timeout of `connectTo` from expiring on a busy machine. */
function stopTimers(t: TestContext): void {
  mockTimers(t);
}

async function tryIt(destination: Partial<Destination>): Promise<void> {
  await using _port = await connectTo({ url: null, ...NOBODY, ...destination });
}

test('connectTo() accepts any response, and sends credentials', async (t) => {
  stopTimers(t);
  await using server = await FakeServer.start(() => refusal(401, 'Unauthorized'));
  await tryIt({ url: server.address, user: { user: 'ann', password: 'x' } });
  const authorization = `Basic ${Buffer.from('ann:x').toString('base64')}`;
  assert.deepEqual(server.seen[0]?.authorization, authorization);
});

test('connectTo() uses certificates from files', async (t) => {
  stopTimers(t);
  const tls = { cert: pem, key: pem, ca: readFileSync(AUTHORITY), requestCert: true };
  await using server = await FakeServer.start(() => refusal(503, ''), tls);
  await tryIt({ url: server.address, ca: AUTHORITY, cert: NODE });
  await tryIt({ url: server.url, insecure: true, cert: NODE, key: NODE });
  assert.equal(server.seen.length, 2);
});

test('connectTo() reports connection errors immediately, without revealing secrets', async (t) => {
  stopTimers(t);
  await using server = await FakeServer.start(() => null, { cert: pem, key: pem });
  const url = server.url.replace('//', '//ann:s3cret@');
  const { address } = server;
  const refuses = async (given: Partial<Destination>, message: RegExp): Promise<void> => {
    await assert.rejects(tryIt(given), (error: Error) => {
      assert.match(error.message, message);
      return !error.message.includes('s3cret');
    });
  };
  await refuses({ url }, /^Cannot connect to https:\/\/127\S+: .*certificate; specify .* --ca$/);
  await refuses({ url: `http://${address}` }, /^Cannot connect to http:.*, use an https:/);
  await refuses({ ca: '/missing' }, /^Cannot read \/missing: ENOENT/);
  await refuses({ key: NODE }, /--key without --cert/);
  await server[Symbol.asyncDispose]();
  await refuses({ url }, /connection refused; start the node or `quorlite dev`.*client\.env/);
});
