import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { test } from 'node:test';

import { silentLogger } from '../base/logger.ts';
import { Sfc32 } from '../base/prng.ts';
import { IdleMachine } from '../replica/machine.suite.ts';
import { DataDirectory } from '../storage/directory.ts';
import { NodeDisk } from '../storage/node-disk.ts';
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
