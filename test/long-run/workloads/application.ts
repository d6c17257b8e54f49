/**
 * An application that uses better-sqlite3 and knows nothing of quorlite. A client keeps writing to
 * one copy until that fails, even if it is no longer the active one.
 */
import { QuorliteError } from '../../../src/base/pure/errors.ts';
import { send } from '../../fault/sql.ts';
import type { Scene, Traffic } from '../scene.ts';
import type { Testbed } from '../testbed.ts';
import { eventually } from '../waiting.ts';
import { HISTORY_MS } from './databases.ts';

const PORT = 4010;
const ROWS_KEPT = 300;
const TIMEOUT_MS = 8000;
const ACTIVE_TIMEOUT_MS = 1000;

/** The program of every machine. It stores the number in a request, and responds with its row. */
export const APPLICATION: string = `
const Database = require('better-sqlite3');
const db = new Database('app.db');
db.exec('CREATE TABLE IF NOT EXISTS note (row INTEGER PRIMARY KEY, number INTEGER)');
const insert = db.prepare('INSERT INTO note (number) VALUES (?)');
const prune = db.prepare('DELETE FROM note WHERE row <= ? - ${ROWS_KEPT}');
const add = db.transaction((number) => {
  const row = insert.run(number).lastInsertRowid;
  prune.run(row);
  return row;
});
require('node:http').createServer(async (request, response) => {
  try {
    const number = Number(await require('node:stream/consumers').text(request));
    response.end(String(add.immediate(number)));
  } catch (error) {
    response.writeHead(500).end(error.code + ': ' + error.message);
  }
}).listen(${PORT});
`;

/** Starts the workload. */
export async function application({ testbed, findings }: Scene): Promise<Traffic> {
  const ordered = findings.check('the application never gives out a row twice');
  const kept = findings.check('the application has each acknowledged write');
  /** The number in each acknowledged row that the application has not pruned. */
  const acknowledged = new Map<number, number>();
  let copy: string | null = null;
  let numbers = 0;
  let lastRow = 0;
  const write = async (): Promise<void> => {
    copy ??= await findActive(testbed);
    numbers++;
    const { status, text } = await send(copy, String(numbers), TIMEOUT_MS);
    if (status !== 200) {
      copy = null;
      throw new QuorliteError('unknown-outcome', text);
    }
    const row = Number(text);
    ordered.judge(row > lastRow, () => `write ${numbers} got row ${row}, after row ${lastRow}`);
    lastRow = row;
    acknowledged.set(row, numbers);
  };
  const audit = async (): Promise<void> => {
    const expected = [...acknowledged];
    const rows = await testbed.client.database('app').query<{
      row: number;
      number: number;
    }>`SELECT * FROM note`;
    const found = new Map(rows.map(({ row, number }) => [row, number]));
    const pruned = Math.max(0, ...found.keys()) - ROWS_KEPT;
    for (const [row, number] of expected) {
      if (row <= pruned) acknowledged.delete(row);
      else
        kept.judge(
          found.get(row) === number,
          () => `row ${row} has ${found.get(row) ?? 'nothing'}, and not ${number}`,
        );
    }
  };
  await eventually('the application', () =>
    write().then(
      () => true,
      () => false,
    ),
  );
  await testbed.client.databases.configure('app', { historyMs: HISTORY_MS });
  return {
    loops: [
      { name: 'application write', everyMs: 500, step: write },
      { name: 'application audit', everyMs: 3000, step: audit },
    ],
    finish: audit,
  };
}

/** Returns the URL of the active copy, as a load balancer would find it. */
async function findActive({ cluster }: Testbed): Promise<string> {
  const answers = await Promise.all(
    cluster.urls.map((url) => send(`${url}/active`, null, ACTIVE_TIMEOUT_MS)),
  );
  const at = answers.findIndex(({ status }) => status === 200);
  if (at === -1) throw new QuorliteError('unavailable', 'No copy is active');
  return cluster.url(at).replace(/\d+$/, String(PORT));
}
