/** Runs an import in the browser. It includes the CSV parser, so it is loaded only when needed. */

import { type ImportPlan, inspect } from '../../src/programs/import/inspect.ts';
import type { ImportOptions } from '../../src/programs/import/terms.ts';
import { literalsOf, write } from '../../src/programs/import/write.ts';
import { runScript, select, textOf } from './sql.ts';

/** A checked file. */
export interface Checked {
  readonly plan: ImportPlan;
  /** The SQL literals of the first rows. */
  readonly preview: readonly (readonly string[])[];
  /** Inserts the rows into `table`, and resolves with their number. */
  readonly insert: (table: string, signal: AbortSignal) => Promise<number>;
}

/** What to check. */
export interface Check {
  readonly db: string;
  /** An existing table, or an empty string for a new one. */
  readonly table: string;
  readonly options: ImportOptions;
  /** Gets the share of the file that has been read, in both steps of the import. */
  readonly onShare: (share: number) => void;
  readonly signal: AbortSignal;
}

const PREVIEW_ROWS = 5;
/** The page is redrawn between two pieces. */
const PIECE_BYTES = 262_144;

/** Reads a whole file, and changes nothing. @throws if it is malformed or ambiguous */
export async function check(
  file: File,
  { db, table, options, onShare, signal }: Check,
): Promise<Checked> {
  const bytes = async function* (): AsyncGenerator<Uint8Array> {
    const reader = (await streamOf(file, onShare)).getReader();
    for (let next = await reader.read(); !next.done; next = await reader.read()) {
      signal.throwIfAborted();
      yield next.value;
    }
  };
  const rowsOf = async (sql: string): Promise<readonly (readonly string[])[]> =>
    table === '' ? [] : (await select(db, sql, signal)).rows.map((row) => row.map(textOf));
  const plan = await inspect(bytes, { table, select: rowsOf }, options);
  const preview: string[][] = [];
  for await (const rows of plan.rows()) {
    for (const row of rows.slice(0, PREVIEW_ROWS - preview.length))
      preview.push(literalsOf(plan, row).map((literal) => literal ?? 'DEFAULT'));
    if (preview.length === PREVIEW_ROWS) break;
  }
  const insert = (name: string, stop: AbortSignal): Promise<number> =>
    write(
      { ...plan, table: name },
      {
        // A request is never cancelled, so that the import knows which rows it has inserted.
        run: async (statements) => {
          const all = ['BEGIN IMMEDIATE', ...statements, 'COMMIT'];
          const options = { signal: new AbortController().signal, limitsRows: false };
          const { results, error } = await runScript(db, all, options);
          return error === null ? null : { at: results.length - 1, message: error };
        },
        signal: stop,
      },
    );
  return { plan, preview, insert };
}

async function streamOf(
  file: File,
  onShare: Check['onShare'],
): Promise<ReadableStream<Uint8Array>> {
  let at = 0;
  const stream = new ReadableStream<Uint8Array<ArrayBuffer>>({
    async pull(out) {
      if (at >= file.size) return out.close();
      onShare(at / file.size);
      out.enqueue(new Uint8Array(await file.slice(at, at + PIECE_BYTES).arrayBuffer()));
      at += PIECE_BYTES;
    },
  });
  const [first, second] = new Uint8Array(await file.slice(0, 2).arrayBuffer());
  const isGzip = first === 0x1f && second === 0x8b;
  return isGzip ? stream.pipeThrough(new DecompressionStream('gzip')) : stream;
}
