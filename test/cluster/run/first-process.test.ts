// Tier: long

import assert from 'node:assert/strict';
import { once } from 'node:events';

import { silentLogger } from '../../../src/base/pure/logger.ts';
import { Command, plainSite } from '../../../src/process/command.ts';
import { newMark } from '../../../src/process/mark.ts';
import { isolatedTest } from '../../fault/isolated.ts';
import { until } from '../nodes.ts';

const HOUR_MS = 3_600_000;

isolatedTest({
  file: import.meta.filename,
  name: 'as process 1, a node does not wait for processes of its command that have ended',
  own: 'processes',
  needs: 'true',
  async scenario() {
    assert.equal(process.pid, 1);
    const started = once(process, 'SIGUSR2');
    const words = ['sh', '-c', 'sleep 600 & kill -USR2 1; wait'];
    const command = await Command.start({
      words,
      environment: process.env,
      stopSignal: null,
      site: plainSite(newMark('7000000000'), null),
      logger: silentLogger,
      endJobs: async () => {},
    });
    await started;
    let code: number | null = null;
    void command.exited.then((exited) => (code = exited));
    command.stop(AbortSignal.abort(), HOUR_MS);
    try {
      assert.equal(await until('the command to end', () => code), 143);
    } catch (error) {
      // The command's timers would keep this process for an hour.
      process.stderr.write(String(error));
      process.exit(1);
    }
  },
});
