/** A server with two databases in WAL mode, a log, and a file that it overwrites. */

import type { Draw } from '../../common/random.ts';
import { inodeAt } from '../../volume/folder.ts';
import type { Recording } from '../../volume/recording.ts';
import { insertOf, TABLE } from '../../volume/sqlite-program.ts';

/** Its SQLite files, by the names of their databases. */
export const SERVER_FILES = { s1: 's1.db', s2: 's2.db' } as const;

/** Records one run of the server. The folder must have the directory `sql`. */
export function runServer(recording: Recording, draw: Draw): void {
  const log = recording.open('sql/access.log');
  const append = (): void =>
    recording.write(log, inodeAt(recording.folder, log).content.size, Buffer.from('GET /\n'));
  append();
  recording.add({ kind: 'sync', handle: log });
  recording.withSqlite((open) => {
    const connections = Object.values(SERVER_FILES).map(open);
    for (const connection of connections)
      connection.exec(`PRAGMA locking_mode = EXCLUSIVE; PRAGMA page_size = 4096;
        PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; ${TABLE}`);
    const fullPercent = draw.pick([0, 10, 70]);
    for (let left = draw.between(5, 15); left > 0; left--) {
      const level = draw.percent(fullPercent) ? 'FULL' : 'NORMAL';
      const insert = insertOf({ rows: 1, bytes: 10 });
      draw.pick(connections).exec(`PRAGMA synchronous = ${level}; ${insert}`);
      recording.promise(level === 'FULL' ? 'fsync' : 'strict');
      if (draw.percent(75)) append();
      else recording.write(log, 1, Uint8Array.of(draw.below(256)));
    }
    for (const connection of connections) connection.close();
  });
  recording.add({ kind: 'close', handle: log });
}
