/**
 * An application with a SQLite file and uploads on a volume, and the client that checks it. Each
 * request writes, so an instance that has been replaced can answer none.
 */
import { QuorliteError } from '../../../src/base/pure/errors.ts';
import { send } from '../../fault/sql.ts';
import type { Check, Findings } from '../findings.ts';
import type { Testbed } from '../testbed.ts';
import { eventually } from '../waiting.ts';
import { HISTORY_MS } from './databases.ts';

const ROWS_KEPT = 30;
const TIMEOUT_MS = 8000;

/** One upload in this many goes to blobs. The history of three volumes must fit a node's disk. */
const LARGE_EVERY = 15;
const LARGE_BYTES = 2 * 1024 * 1024;

/**
 * The program takes a folder and a port. It stores the number of a request in a file and then in a
 * row. It responds with all rows, and says of each whether its file is intact.
 */
export const NOTES_PROGRAM: string = `
const fs = require('node:fs');
const [folder, port] = process.argv.slice(2);
const db = new (require('node:sqlite').DatabaseSync)(folder + '/app.db');
db.exec('PRAGMA journal_mode = WAL');
db.exec('CREATE TABLE IF NOT EXISTS note (row INTEGER PRIMARY KEY, number INTEGER)');
fs.mkdirSync(folder + '/uploads', { recursive: true });
const pathOf = (number) => folder + '/uploads/' + number;
const sizeOf = (number) =>
  ((number * 997) % 20000) + (number % ${LARGE_EVERY} === 0 ? ${LARGE_BYTES} : 0);
const contentOf = (number) => Buffer.alloc(sizeOf(number), number + ' ');
const isIntact = (number) =>
  fs.existsSync(pathOf(number)) && fs.readFileSync(pathOf(number)).equals(contentOf(number));
function add(number) {
  fs.writeFileSync(folder + '/partial', contentOf(number));
  fs.renameSync(folder + '/partial', pathOf(number));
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
}).listen(Number(port), '127.0.0.1');
`;

interface Added {
  readonly row: number;
  readonly notes: readonly { row: number; number: number; isIntact: boolean }[];
}

/** The only client of one volume. It sends one request at a time. */
export class NotesClient {
  readonly #kept: Check;
  readonly #whole: Check;
  /** The number in each acknowledged row that the application has not pruned. */
  readonly #acknowledged = new Map<number, number>();
  #numbers = 0;

  constructor(findings: Findings, volume: string) {
    this.#kept = findings.check(`the volume ${volume} has each acknowledged write`);
    this.#whole = findings.check(`each row on the volume ${volume} has its file`);
  }

  /** Adds a note at `url`, and checks the earlier ones. @throws {QuorliteError} if it fails */
  async write(url: string): Promise<void> {
    this.#numbers++;
    const { status, text } = await send(url, String(this.#numbers), TIMEOUT_MS);
    if (status !== 200) throw new QuorliteError('unknown-outcome', text);
    const added = JSON.parse(text) as Added;
    const found = new Map(added.notes.map(({ row, number }) => [row, number]));
    for (const [row, number] of this.#acknowledged) {
      if (row <= added.row - ROWS_KEPT) this.#acknowledged.delete(row);
      else this.#kept.judge(found.get(row) === number, () => `row ${row} has lost write ${number}`);
    }
    for (const { number, isIntact } of added.notes)
      this.#whole.judge(isIntact, () => `the file of write ${number} is missing or differs`);
    this.#acknowledged.set(added.row, this.#numbers);
  }
}

/** Waits for the first write, and then shortens the history of the volume's databases. */
export function awaitFirstNote(
  { client }: Testbed,
  write: () => Promise<void>,
  databases: readonly string[],
): Promise<void> {
  return eventually(`the application on ${databases.join(' and ')}`, async () => {
    try {
      await write();
      for (const name of databases)
        await client.databases.configure(name, { historyMs: HISTORY_MS });
      return true;
    } catch (error) {
      if (error instanceof QuorliteError) return false;
      throw error;
    }
  });
}
