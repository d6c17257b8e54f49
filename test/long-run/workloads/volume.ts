/**
 * An application with a SQLite file and uploads on a volume. Its client uses the proxy of any node.
 * Each request writes, so an instance that has been replaced can answer none.
 */
import { QuorliteError } from '../../../src/base/pure/errors.ts';
import { send } from '../../fault/sql.ts';
import type { Scene, Traffic } from '../scene.ts';
import { eventually } from '../waiting.ts';
import { HISTORY_MS } from './databases.ts';

const PROXY_PORT = 4011;
const TARGET_PORT = 4010;
const ROWS_KEPT = 30;
const TIMEOUT_MS = 8000;

/** The options of `quorlite run`. Each node has a network namespace of its own. */
export const VOLUME_ARGS: readonly string[] = [
  '--volume=files',
  `--proxy=0.0.0.0:${PROXY_PORT}=127.0.0.1:${TARGET_PORT}`,
];

/**
 * The program of every machine. It stores the number of a request in a file and then in a row. It
 * responds with all rows, and says of each whether its file is intact.
 */
export const VOLUME_APPLICATION: string = `
const fs = require('node:fs');
const db = new (require('node:sqlite').DatabaseSync)('files/app.db');
db.exec('PRAGMA journal_mode = WAL');
db.exec('CREATE TABLE IF NOT EXISTS note (row INTEGER PRIMARY KEY, number INTEGER)');
fs.mkdirSync('files/uploads', { recursive: true });
const pathOf = (number) => 'files/uploads/' + number;
const contentOf = (number) => Buffer.alloc((number * 997) % 20000, number + ' ');
const isIntact = (number) =>
  fs.existsSync(pathOf(number)) && fs.readFileSync(pathOf(number)).equals(contentOf(number));
function add(number) {
  fs.writeFileSync('files/partial', contentOf(number));
  fs.renameSync('files/partial', pathOf(number));
  const row = db.prepare('INSERT INTO note (number) VALUES (?)').run(number).lastInsertRowid;
  const prune = db.prepare('DELETE FROM note WHERE row <= ? - ${ROWS_KEPT} RETURNING number');
  for (const old of prune.all(row)) fs.rmSync(pathOf(old.number));
  const notes = db.prepare('SELECT * FROM note').all();
  return { row, notes: notes.map((note) => ({ ...note, isIntact: isIntact(note.number) })) };
}
require('node:http').createServer(async (request, response) => {
  try {
    const number = Number(await require('node:stream/consumers').text(request));
    response.end(JSON.stringify(add(number)));
  } catch (error) {
    response.writeHead(500).end(error.code + ': ' + error.message);
  }
}).listen(${TARGET_PORT}, '127.0.0.1');
`;

interface Added {
  readonly row: number;
  readonly notes: readonly { row: number; number: number; isIntact: boolean }[];
}

/** Starts the workload. */
export async function volume({ testbed, findings, random }: Scene): Promise<Traffic> {
  const kept = findings.check('the volume has each acknowledged write');
  const whole = findings.check('each row on the volume has its file');
  /** The number in each acknowledged row that the application has not pruned. */
  const acknowledged = new Map<number, number>();
  let numbers = 0;
  const write = async (): Promise<void> => {
    const proxy = random.pick(testbed.cluster.urls).replace(/\d+$/, String(PROXY_PORT));
    numbers++;
    const { status, text } = await send(proxy, String(numbers), TIMEOUT_MS);
    if (status !== 200) throw new QuorliteError('unknown-outcome', text);
    const added = JSON.parse(text) as Added;
    const found = new Map(added.notes.map(({ row, number }) => [row, number]));
    for (const [row, number] of acknowledged) {
      if (row <= added.row - ROWS_KEPT) acknowledged.delete(row);
      else kept.judge(found.get(row) === number, () => `row ${row} has lost write ${number}`);
    }
    for (const { number, isIntact } of added.notes)
      whole.judge(isIntact, () => `the file of write ${number} is missing or differs`);
    acknowledged.set(added.row, numbers);
  };
  await eventually('the application', async () => {
    try {
      await write();
      for (const name of ['app', 'quorlite-volume-files'])
        await testbed.client.databases.configure(name, { historyMs: HISTORY_MS });
      return true;
    } catch (error) {
      if (error instanceof QuorliteError) return false;
      throw error;
    }
  });
  return { loops: [{ name: 'volume write', everyMs: 1000, step: write }], finish: write };
}
