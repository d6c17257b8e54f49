/** The application of `test/volume/turn-writer.ts`. Its argument `sync` makes it sync. */

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { TURN_DATABASES, type TurnStep } from '../../volume/turn-writer.ts';
import { type Application, HttpApi, PORT } from './application.ts';

const MAIN = `import { serveTurns } from '${import.meta.resolve('../../volume/turn-writer.ts')}';
  const syncs = process.argv[2] === 'sync';
  serveTurns({ folder: 'data', port: ${PORT}, syncs, isBusy: true, allowsEarlyLines: false });`;

const api = new HttpApi();

export const turns: Application = {
  name: 'turns',
  volumes: ['data'],
  excludes: [],
  env: {},
  deploy: (directory) => writeFileSync(join(directory, 'turns.mjs'), MAIN),
  command: `exec ${process.execPath} turns.mjs`,
  health: '/health',
  databases: Object.fromEntries(TURN_DATABASES.map((name) => [name, `data/${name}.db`])),
  actions: {
    async steps(url) {
      const step = await api.json<TurnStep>('POST', `${url}/steps`);
      return async (later) =>
        assert.deepEqual(await api.json('GET', `${later}/steps/${step.number}`), step);
    },
  },
};
