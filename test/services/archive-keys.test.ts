// Tier: service

import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { ArchiveStatus } from '../../src/cluster/archive/archiver.ts';
import { address, Site } from '../releases/site.ts';
import { CREDENTIALS, Seaweed } from './seaweed.ts';

test('a node with wrong keys for the bucket is reported before it becomes the writer', async () => {
  await using seaweed = await Seaweed.start();
  await using site = await Site.create();
  const start = (at: number, secret: string) => {
    Object.assign(site.env, CREDENTIALS, { AWS_SECRET_ACCESS_KEY: secret });
    const own = `--id=n${at} --data=n${at} --http=${address(at)} --peer=${address(at + 2)}`;
    const joining = at === 1 ? [] : [`--join=${address(3)}`, '--role=standby'];
    return site.start([
      'serve',
      ...own.split(' '),
      ...joining,
      `--archive=${seaweed.url('plain')}`,
    ]);
  };
  const status = async (): Promise<ArchiveStatus> =>
    (await site.fetch(1, 'GET /status?key=archive')).json();
  start(1, CREDENTIALS.AWS_SECRET_ACCESS_KEY);
  await site.ready(1);
  const wrong = start(2, 'mistyped');
  await site.eventually(async () => {
    assert.partialDeepStrictEqual(await status(), { isHealthy: false, unshared: ['n2'] });
  });
  assert.match((await status()).error ?? '', /n2 cannot read what n1 writes.*keys/);

  await wrong[Symbol.asyncDispose]();
  start(2, CREDENTIALS.AWS_SECRET_ACCESS_KEY);
  await site.eventually(async () => assert.equal((await status()).isHealthy, true));
});
