/** The rows of bench/volume/chores.ts, and their data. */

import fs from 'node:fs';
import { join } from 'node:path';

import { outputOf } from '../testbed/programs.ts';
import { openDirectory } from '../testbed/testbed.ts';

/** A database with rows of 1 kB. Each system is filled from it, so that all must end equal. */
export interface ChoreSource {
  readonly path: string;
  readonly mb: number;
  readonly rows: number;
  readonly bytes: number;
}

/** Returns a row's command. It runs in the folder, and prints the same on each system. */
export type ChoreCommand = (source: ChoreSource) => string[];

/** The row that writes an ordinary file. All others work on `big.db`. */
export const FILE_ROW = 'file';

const ROWS_PER_MB = 1000;
const ROWS_PER_STEP = 10 * ROWS_PER_MB;
const COPY = 'INSERT INTO t(k, v) SELECT k, v FROM source.t';

/** This reads no page of the table, so it leaves the caches as the row has left them. */
const OUTCOME = 'SELECT total_changes(); PRAGMA page_count; PRAGMA freelist_count';

/** Inserts all rows in one transaction. */
export const fill: ChoreCommand = (source) => sqlite(attach(source), COPY);

/** The rows, in the order in which they run. */
export const CHORE_ROWS: ReadonlyMap<string, ChoreCommand> = new Map<string, ChoreCommand>([
  [FILE_ROW, copyFile],
  ['fill', fill],
  ['fill-in-steps', fillInSteps],
  ['change-50', () => sqlite('UPDATE t SET k = k + 1 WHERE id <= 50000')],
  ['change-80', () => sqlite('UPDATE t SET k = k + 1 WHERE id <= 80000')],
  ['delete', () => sqlite('DELETE FROM t WHERE id % 3 = 0')],
  ['index', () => sqlite('CREATE INDEX by_v ON t(substr(v, 1, 200))')],
  ['vacuum', () => sqlite('VACUUM')],
]);

/** Makes a source that lasts until `stack` is disposed. */
export async function makeSource(stack: AsyncDisposableStack, mb: number): Promise<ChoreSource> {
  const path = join(openDirectory(stack), 'source.db');
  const rows = Math.ceil(mb * ROWS_PER_MB);
  const values = `SELECT 1000 + value, hex(randomblob(490)) FROM generate_series(1, ${rows})`;
  await outputOf('sqlite3', path, `CREATE TABLE t(k, v); INSERT INTO t ${values}`);
  return { path, mb, rows, bytes: fs.statSync(path).size };
}

/** Returns a text that covers the content and soundness of all that the rows have written. */
export function digestOf(folder: string): Promise<string> {
  const script = `sqlite3 -bail big.db '.sha3sum --schema' 'PRAGMA integrity_check'
    if [ -e plain ]; then sha256sum plain; fi`;
  return outputOf('-C', folder, 'sh', '-ec', script);
}

/** Leaves out the first page, because a volume would take the copy for a database. */
function copyFile({ path }: ChoreSource): string[] {
  const flags = ['bs=1M', 'iflag=skip_bytes', 'skip=4096', 'conv=fsync', 'status=none'];
  return ['dd', `if=${path}`, 'of=plain', ...flags];
}

function fillInSteps(source: ChoreSource): string[] {
  const steps: string[] = [];
  for (let done = 0; done < source.rows; done += ROWS_PER_STEP)
    steps.push(`${COPY} WHERE rowid > ${done} LIMIT ${ROWS_PER_STEP}`);
  return sqlite(attach(source), ...steps);
}

function attach({ path }: ChoreSource): string {
  return `ATTACH 'file:${path}?immutable=1' AS source`;
}

function sqlite(...statements: readonly string[]): string[] {
  return ['sqlite3', '-bail', '-cmd', '.timeout 5000', 'big.db', ...statements, OUTCOME];
}
