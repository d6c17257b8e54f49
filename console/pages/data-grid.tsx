import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';

import type { Row, Table } from '../api/rows.ts';
import type { View } from '../api/table.ts';
import { shortTextOf } from '../ui/grid.tsx';

/** The properties of the grid of the Data page. */
export interface DataGridProps {
  readonly table: Table;
  readonly view: View;
  readonly onView: (view: View) => void;
  readonly offset: number;
  readonly rows: readonly Row[];
  /** Null if rows cannot be selected. */
  readonly selected: readonly Row[] | null;
  readonly onSelect: (rows: readonly Row[]) => void;
  /** Opens a row at the column in position `at`. */
  readonly onOpen: (row: Row, at: number) => void;
}

const FILTER_HELP = 'Text that the value contains, or =5, !=5, <5, >=5, NULL, !NULL';

/** How far each arrow key moves the focus, in rows and in columns. */
const MOVES: Readonly<Record<string, readonly [number, number]>> = {
  ArrowUp: [-1, 0],
  ArrowDown: [1, 0],
  ArrowLeft: [0, -1],
  ArrowRight: [0, 1],
};

/** The rows of a page, below headers that sort and fields that filter. */
export function DataGrid(props: DataGridProps): JSX.Element {
  const { offset, rows, selected, onSelect, onOpen } = props;
  const box = useRef<HTMLDivElement>(null);
  useEffect(() => box.current?.scrollTo({ top: 0 }), [offset]);
  const toggle = (row: Row): void =>
    onSelect(rows.filter((one) => (one === row) !== selected?.includes(one)));
  return (
    <div class="scroll grid" ref={box}>
      <table>
        <Head {...props} />
        <tbody onKeyDown={onKey}>
          {rows.map((row, line) => (
            <tr class={selected?.includes(row) ? 'selected' : undefined}>
              <td class="ordinal">
                {selected === null ? (
                  offset + line + 1
                ) : (
                  <input
                    type="checkbox"
                    aria-label={`Select row ${offset + line + 1}`}
                    checked={selected.includes(row)}
                    onChange={() => toggle(row)}
                  />
                )}
              </td>
              {row.values.map((value, at) => (
                <td
                  class={value.type}
                  title={value.type}
                  tabIndex={line + at === 0 ? 0 : -1}
                  onClick={() => getSelection()?.isCollapsed !== false && onOpen(row, at)}
                >
                  {shortTextOf(value)}
                </td>
              ))}
              <td />
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

function Head({ table, view, onView, rows, selected, onSelect }: DataGridProps): JSX.Element {
  const { order, filters } = view;
  const sort = (at: number): void => {
    const isDescending = order?.at === at;
    onView({ ...view, order: isDescending && order.isDescending ? null : { at, isDescending } });
  };
  const directionOf = (at: number): 'ascending' | 'descending' | undefined =>
    order?.at !== at ? undefined : order.isDescending ? 'descending' : 'ascending';
  return (
    <thead>
      <tr>
        <th class="ordinal">
          {selected !== null && (
            <input
              type="checkbox"
              aria-label="Select this page"
              checked={rows.length > 0 && selected.length === rows.length}
              onChange={(event) => onSelect(event.currentTarget.checked ? rows : [])}
            />
          )}
        </th>
        {table.columns.map(({ name, type, affinity, isKey }, at) => (
          <th class={affinity} aria-sort={directionOf(at)}>
            <button class="plain" aria-label={`Sort by ${name}`} onClick={() => sort(at)}>
              {name} <small>{`${type.toLowerCase()}${isKey ? ' key' : ''}`}</small>
            </button>
            <input
              placeholder="Filter"
              aria-label={`Filter ${name}`}
              title={FILTER_HELP}
              size={1}
              value={filters[at] ?? ''}
              onInput={(event) =>
                onView({ ...view, filters: { ...filters, [at]: event.currentTarget.value } })
              }
            />
          </th>
        ))}
        <th />
      </tr>
    </thead>
  );
}

function onKey(event: KeyboardEvent): void {
  const cell = event.target;
  if (!(cell instanceof HTMLTableCellElement)) return;
  const move = MOVES[event.key];
  if (move === undefined && event.key !== 'Enter') return;
  event.preventDefault();
  if (move === undefined) return cell.click();
  const row = cell.parentElement as HTMLTableRowElement;
  const { rows } = row.parentElement as HTMLTableSectionElement;
  rows[row.sectionRowIndex + move[0]]?.cells[cell.cellIndex + move[1]]?.focus();
}
