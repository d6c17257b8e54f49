import type { JSX } from 'preact';
import { useState } from 'preact/hooks';

import { type Result, textOf, type Value } from '../api/sql.ts';
import { ROWS_MAX } from '../api/statements.ts';
import { Dialog } from './dialog.tsx';
import { formatNumber } from './format.ts';
import { Empty } from './parts.tsx';

const PAGE_ROWS = 100;
/**
 * Maximum number of characters in a cell. A longer value is truncated, and opens in a dialog when
 * clicked. This must be a multiple of four, so that a blob's base64 stays valid when truncated.
 */
const CELL_LENGTH_MAX = 60;

/** Shows the rows of a query result in a paginated table. */
export function Grid({ result: { cols, rows } }: { readonly result: Result }): JSX.Element {
  const [start, setStart] = useState(0);
  const [opened, setOpened] = useState<Value | null>(null);
  const count = Math.min(rows.length, ROWS_MAX);
  const end = Math.min(start + PAGE_ROWS, count);
  const cell = (value: Value): JSX.Element => {
    const text = shortTextOf(value);
    return (
      <td class={value.type} title={value.type}>
        {text.endsWith('…') ? (
          <button class="plain" onClick={() => setOpened(value)}>
            {text}
          </button>
        ) : (
          text
        )}
      </td>
    );
  };
  return (
    <>
      <div class="scroll grid" tabIndex={0} key={start}>
        <table>
          <thead>
            <tr>
              <th class="ordinal">#</th>
              {cols.map(({ name }, at) => (
                <th class={rows[0]?.[at]?.type}>{name}</th>
              ))}
              <th />
            </tr>
          </thead>
          <tbody>
            {rows.slice(start, end).map((row, at) => (
              <tr>
                <td class="ordinal">{start + at + 1}</td>
                {row.map(cell)}
                <td />
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      {count === 0 && <Empty title="No rows" />}
      {count > PAGE_ROWS && (
        <footer class="row end">
          <span class="muted">
            {start + 1}–{formatNumber(end)} of {formatNumber(count)}
          </span>
          <button disabled={start === 0} onClick={() => setStart(start - PAGE_ROWS)}>
            Previous
          </button>
          <button disabled={end === count} onClick={() => setStart(end)}>
            Next
          </button>
        </footer>
      )}
      {opened !== null && (
        <Dialog title={`Value (${opened.type})`} onClose={() => setOpened(null)}>
          <pre>{textOf(opened)}</pre>
        </Dialog>
      )}
    </>
  );
}

/** Formats a value for a cell. A long one, or one with several lines, ends with an ellipsis. */
export function shortTextOf(value: Value): string {
  const text = textOf(
    value.type === 'blob' ? { ...value, base64: value.base64.slice(0, CELL_LENGTH_MAX) } : value,
  );
  const short = text.slice(0, CELL_LENGTH_MAX).replaceAll(/\r?\n/g, ' ');
  return short === text ? text : `${short}…`;
}

/** The result of `EXPLAIN QUERY PLAN` as a tree. */
export function Plan({
  result,
  parent = '0',
}: {
  readonly result: Result;
  readonly parent?: string;
}): JSX.Element | null {
  const steps = result.rows.map((row) => row.map(textOf)).filter((row) => row[1] === parent);
  if (steps.length === 0)
    return parent === '0' ? <Empty title="This statement has no plan" /> : null;
  return (
    <ul class="plan">
      {steps.map(([id = '', , , detail = '']) => (
        <li>
          {detail} {/^SCAN \S+$/.test(detail) && <span class="badge warn">full scan</span>}
          {id !== parent && <Plan result={result} parent={id} />}
        </li>
      ))}
    </ul>
  );
}
