/** A parser for sqllogictest files: https://www.sqlite.org/sqllogictest/doc/trunk/about.wiki. */

/** A statement or query in a sqllogictest file. */
export type LogicRecord =
  | {
      readonly kind: 'statement';
      readonly line: number;
      readonly sql: string;
      readonly ok: boolean;
    }
  | LogicQuery;

/** A query and its expected result. */
export interface LogicQuery {
  readonly kind: 'query';
  readonly line: number;
  readonly sql: string;
  /** One letter per column: I (integer), R (real) or T (text). */
  readonly types: string;
  readonly sort: 'nosort' | 'rowsort' | 'valuesort';
  /** The expected values, or a single line with their count and hash. */
  readonly expected: readonly string[];
}

/** Parses a file and returns the records that apply to SQLite. */
export function parseRecords(text: string): LogicRecord[] {
  const lines = text.split(/\r?\n/).map((line) => (line.startsWith('#') ? '' : line));
  const records: LogicRecord[] = [];
  for (let at = 0; at < lines.length;) {
    if (lines[at] === '') {
      at++;
      continue;
    }
    const start = at;
    while (at < lines.length && lines[at] !== '') at++;
    const block = lines.slice(start, at);
    const { body, isOurs } = readConditions(block);
    const [command = '', ...options] = (body[0] ?? '').split(/\s+/);
    if (command === 'halt' && isOurs) break;
    if (!isOurs) continue;
    const line = start + 1 + block.length - body.length;
    if (command === 'statement') {
      records.push({
        kind: 'statement',
        line,
        sql: body.slice(1).join('\n'),
        ok: options[0] === 'ok',
      });
    } else if (command === 'query') records.push(readQuery(body, options, line));
  }
  return records;
}

function readConditions(block: readonly string[]): { body: readonly string[]; isOurs: boolean } {
  let at = 0;
  let isOurs = true;
  for (; /^(?:skipif|onlyif) /.test(block[at] ?? ''); at++) {
    const [condition, name] = (block[at] ?? '').split(/\s+/);
    if ((condition === 'onlyif') !== (name === 'sqlite')) isOurs = false;
  }
  return { body: block.slice(at), isOurs };
}

function readQuery(body: readonly string[], options: readonly string[], line: number): LogicQuery {
  const [types = '', sort = 'nosort'] = options;
  const ends = body.indexOf('----');
  const end = ends < 0 ? body.length : ends;
  return {
    kind: 'query',
    line,
    sql: body.slice(1, end).join('\n'),
    types,
    sort: sort === 'rowsort' || sort === 'valuesort' ? sort : 'nosort',
    expected: body.slice(end + 1),
  };
}
