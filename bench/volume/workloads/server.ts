import assert from 'node:assert/strict';
import { join } from 'node:path';

import { HttpApi } from '../../../test/services/volumes/application.ts';
import { sum } from '../processes.ts';
import { startServer, untilServing } from '../testbed/programs.ts';
import { repeatRequest, requestBytes } from './requests.ts';
import type { WorkKind, WorkRow } from './work.ts';

const ROWS = [
  'server-1',
  'server-1-proxy',
  'server-16-log',
  'two-databases',
  'three-databases',
  'connection-each',
  'connection-each-journal',
] as const;
const PROGRAM = [process.execPath, join(import.meta.dirname, 'server-process.ts')];

/** A small Node server that commits one row for each request. */
export const SERVER_WORK: WorkKind<(typeof ROWS)[number]> = {
  rows: ROWS,
  prepare: async ({ stack, folder, ports }) => {
    const server = startServer(stack, ['-C', folder, ...PROGRAM, String(ports.direct)]);
    const countRows = (path: string) =>
      new HttpApi().json<number[]>('GET', `http://127.0.0.1:${ports.direct}${path}`);
    await untilServing(server, () => countRows('/'));
    const rowsByPath = new Map<string, number>();
    const adding = (path: string, clients: number, port: number): WorkRow => ({
      before: () => countRows(path),
      run: async (ms) => {
        const done = await repeatRequest(requestBytes(`POST ${path}`), { port, clients, ms });
        rowsByPath.set(path, (rowsByPath.get(path) ?? 0) + done.count);
        return done;
      },
      check: async () => {
        const counts = await countRows(path);
        assert.equal(sum(counts), rowsByPath.get(path));
        assert(Math.max(...counts) - Math.min(...counts) <= 1, `Uneven turns: ${counts.join()}`);
      },
    });
    return {
      'server-1': adding('/', 1, ports.direct),
      'server-1-proxy': adding('/', 1, ports.proxy),
      'server-16-log': adding('/log', 16, ports.direct),
      'two-databases': adding('/two', 1, ports.direct),
      'three-databases': adding('/three', 1, ports.direct),
      'connection-each': adding('/connect', 1, ports.direct),
      'connection-each-journal': adding('/connect-journal', 1, ports.direct),
    };
  },
};
