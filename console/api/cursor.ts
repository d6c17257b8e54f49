import type { Part } from './export.ts';
import { ApiError, open } from './http.ts';
import type { Value } from './sql.ts';

interface Line {
  readonly type?: 'step_begin' | 'row' | 'step_end' | 'step_error' | 'error';
  readonly cols?: Part['cols'];
  readonly row?: readonly Value[];
  readonly error?: Error;
}

/** Yields all rows of a query, from one snapshot. @throws {ApiError} unless the last one arrives */
export async function* streamRows(
  db: string,
  sql: string,
  signal: AbortSignal,
): AsyncGenerator<Part> {
  const body = { batch: { steps: [{ stmt: { sql } }] } };
  const call = { method: 'POST', query: { db }, body, signal, onlyReads: true } as const;
  const reader = (await open('/v3/cursor', call)).pipeThrough(new TextDecoderStream()).getReader();
  const ended = (): never => {
    const code = signal.aborted ? 'cancelled' : 'unreachable';
    throw new ApiError(code, 'The export was interrupted. Nothing was saved.');
  };
  let [rest, isComplete] = ['', false];
  let cols: Part['cols'] | undefined;
  while (!isComplete) {
    const texts = ((await reader.read().catch(ended)).value ?? ended()).split('\n');
    texts[0] = rest + texts[0];
    rest = texts.pop() ?? '';
    const rows: (readonly Value[])[] = [];
    for (const text of texts) {
      const line = JSON.parse(text) as Line;
      if (line.error !== undefined) throw new ApiError('sql', line.error.message);
      if (line.row !== undefined) rows.push(line.row);
      cols ??= line.cols;
      isComplete ||= line.type === 'step_end';
    }
    if (cols !== undefined) yield { cols, rows };
  }
  await reader.cancel();
}
