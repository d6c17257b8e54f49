// Tier: long

import assert from 'node:assert/strict';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';

import { QuorliteError } from '../../src/base/pure/errors.ts';
import { silentLogger } from '../../src/base/pure/logger.ts';
import { resolveOptions } from '../../src/cli/options/table.ts';
import { serveOptions } from '../../src/cli/serve/options.ts';
import { settingsOf } from '../../src/cli/serve/serve.ts';
import { assembleNode } from '../../src/node/assemble.ts';
import { BlobCollection } from '../../src/volume/store/blobs/collection.ts';
import { until } from '../cluster/nodes.ts';

test('a garbage collection that keeps failing is a problem until it succeeds', async (t) => {
  using folder = mkdtempDisposableSync(`${tmpdir()}/quorlite-`);
  const flags = { data: folder.path, http: '127.0.0.1:0', peer: '127.0.0.1:0' };
  const options = resolveOptions(serveOptions, { flags, env: {}, envPrefix: 'NONE_', file: null });
  const failing = t.mock.method(BlobCollection.prototype, 'run', () =>
    Promise.reject(new QuorliteError('disk', 'permission denied')),
  );
  const node = await assembleNode(settingsOf(options, silentLogger));
  await using _ = { [Symbol.asyncDispose]: () => node.stop() };
  const { management } = (await node.application.share()).volumes;
  await management.create({ volume: 'shop', settings: {}, source: null });
  const find = () => node.problems.current().find(({ kind }) => kind === 'space-not-freed') ?? null;
  assert.match((await until('the problem', find, 60_000)).message, /permission denied/);
  failing.mock.restore();
  await until('its end', () => find() === null || null);
});
