import { ApiError, open } from './http.ts';
import { textOf } from './sql.ts';

/** A table row. It maps each column name to its value, formatted as a SQL literal. */
export type Row = Readonly<Record<string, string>>;

/** One changed row, or one change of the schema. */
export interface Change {
  readonly time: number;
  readonly op: 'insert' | 'update' | 'delete' | 'schema';
  readonly table?: string;
  readonly sql?: string;
  readonly before?: Row;
  readonly after?: Row;
}

/** Maximum number of changes that the console keeps. Older ones are discarded. */
export const CHANGES_MAX = 200;

/** Column values are truncated to this many characters. */
const VALUE_LENGTH_MAX = 200;

type Raw = string | null | { readonly number: string } | { readonly base64: string };
type RawRow = Readonly<Record<string, Raw>>;
interface RawEvent {
  readonly time: { readonly number: string };
  readonly changes: (Pick<Change, 'op'> & { before?: RawRow | null; after?: RawRow | null })[];
}

/**
 * Follows a database's change stream. Yields the changes of each complete transaction, with an id
 * from which the stream can be resumed. The events are parsed by hand, because the browser's
 * `EventSource` cannot send an `Authorization` header.
 *
 * @throws {ApiError} when the stream ends
 */
export async function* followChanges(
  query: Readonly<Record<string, string>>,
  signal: AbortSignal,
): AsyncGenerator<{ id: string; changes: readonly Change[] }> {
  const body = await open('/db/changes', { query, signal });
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  const ended = (): never => {
    throw new ApiError('unreachable', 'The stream was interrupted.');
  };
  let rest = '';
  let changes: Change[] = [];
  for (;;) {
    const { value } = await reader.read().catch(ended);
    const events = (rest + (value ?? ended())).split('\n\n');
    rest = events.pop() ?? '';
    for (const event of events) {
      const data = /(?:^|\n)data: ([^\n]*)/.exec(event)?.[1];
      if (event.startsWith('event: error')) {
        const { code, error } = JSON.parse(data ?? '') as { code: string; error: string };
        throw new ApiError(code, error);
      }
      if (data !== undefined) changes = [...changes, ...parse(data)].slice(-CHANGES_MAX);
      const id = /^id: (.*)/.exec(event)?.[1];
      if (id !== undefined) yield { id, changes: changes.splice(0) };
    }
  }
}

function parse(data: string): readonly Change[] {
  // Wrap each number as `{"number":"…"}`, because JSON.parse would round integers above 2^53.
  const exact = data.replaceAll(/"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g, (token) =>
    token.startsWith('"') ? token : `{"number":"${token}"}`,
  );
  const { time, changes } = JSON.parse(exact) as RawEvent;
  return changes.slice(-CHANGES_MAX).map(({ before, after, ...rest }) => ({
    ...rest,
    time: Number(time.number),
    ...(before ? { before: rowOf(before) } : {}),
    ...(after ? { after: rowOf(after) } : {}),
  }));
}

function rowOf(row: RawRow): Row {
  const cut = (text: string): string =>
    text.length > VALUE_LENGTH_MAX ? `${text.slice(0, VALUE_LENGTH_MAX)}…` : text;
  return Object.fromEntries(
    Object.entries(row).map(([name, value]) => [name, cut(literalOf(value))]),
  );
}

function literalOf(value: Raw): string {
  if (value === null) return 'NULL';
  if (typeof value === 'string') return `'${value.replaceAll("'", "''")}'`;
  if ('number' in value) return value.number;
  return textOf({ type: 'blob', base64: value.base64.slice(0, VALUE_LENGTH_MAX) });
}
