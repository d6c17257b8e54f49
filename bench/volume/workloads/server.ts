import assert from 'node:assert/strict';
import { join } from 'node:path';

import { HttpApi } from '../../../test/services/volumes/application.ts';
import { startServer, untilServing } from '../testbed/programs.ts';
import { repeatRequest, requestBytes } from './requests.ts';
import type { WorkKind, WorkRow } from './work.ts';

const ROWS = ['server-1', 'server-1-proxy', 'server-16-log', 'two-databases'] as const;
const PROGRAM = [process.execPath, join(import.meta.dirname, 'server-process.ts')];

/** A small Node server that commits one row for each request. */
export const SERVER_WORK: WorkKind<(typeof ROWS)[number]> = {
  rows: ROWS,
  prepare: async ({ stack, folder, ports }) => {
    const server = startServer(stack, ['-C', folder, ...PROGRAM, String(ports.direct)]);
    const countRows = () =>
      new HttpApi().json<number>('GET', `http://127.0.0.1:${ports.direct}/count`);
    await untilServing(server, countRows);
    let rows = 0;
    const adding = (path: string, clients: number, port: number): WorkRow => ({
      run: async (ms) => {
        const done = await repeatRequest(requestBytes(`POST ${path}`), { port, clients, ms });
        rows += done.count;
        return done;
      },
      check: async () => assert.equal(await countRows(), rows),
    });
    return {
      'server-1': adding('/', 1, ports.direct),
      'server-1-proxy': adding('/', 1, ports.proxy),
      'server-16-log': adding('/log', 16, ports.direct),
      'two-databases': adding('/alternate', 1, ports.direct),
    };
  },
};
