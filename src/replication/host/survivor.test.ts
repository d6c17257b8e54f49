import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { test } from 'node:test';

import { NodeDisk } from '../../base/disk/node-disk.ts';
import { silentLogger } from '../../base/pure/logger.ts';
import { Sfc32 } from '../../base/pure/prng.ts';
import { DataDirectory } from '../journal/directory.ts';
import { IdleMachine } from '../replica/machine.suite.ts';
import { openSurvivor } from './survivor.ts';

test('openSurvivor() rejects a directory without a cluster, and creates no files', async () => {
  const directory = mkdtempSync(path.join(tmpdir(), 'quorlite-survivor-'));
  try {
    const open = (): Promise<unknown> =>
      openSurvivor({
        directory,
        version: '',
        logger: silentLogger,
        openMachine: () => Promise.resolve(new IdleMachine(0)),
        prepare: (_stored, databases) => Promise.resolve(databases),
        lastWriteMsOf: () => 0,
        readNames: () => Promise.resolve(new Map()),
      });
    const expected = { code: 'configuration', message: /no cluster data.*serve --join/ };
    await assert.rejects(open, expected);
    assert.deepEqual(readdirSync(directory), []);
    const [disk, random] = [new NodeDisk(), new Sfc32(1, 2)];
    const options = { disk, random, path: directory, node: 'a', cluster: null, createdBy: '' };
    DataDirectory.open(options);
    await assert.rejects(open, expected, 'a node that never joined');
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
});
