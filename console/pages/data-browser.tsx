import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';

import { streamRows } from '../api/cursor.ts';
import { fetchRows, type Row, type Table } from '../api/rows.ts';
import { select, textOf } from '../api/sql.ts';
import { countSql, exportSql, pageSql, type View } from '../api/table.ts';
import { Export } from '../ui/export.tsx';
import { formatCount, formatNumber } from '../ui/format.ts';
import { Empty, Failure } from '../ui/parts.tsx';
import { linkTo } from '../ui/picker.tsx';
import { useLoad, useSettled } from '../ui/use-load.ts';
import { DataGrid } from './data-grid.tsx';
import { DeleteRows, RowForm, type RowFormProps } from './row-form.tsx';

/** The properties of the card that shows a table. */
export interface BrowserProps {
  readonly table: Table;
  readonly mayWrite: boolean;
  readonly onImport: () => void;
  readonly onRefresh: () => void;
  readonly onDone: (message: string) => void;
}

/** The rows that the grid shows. */
interface Page {
  readonly offset: number;
  readonly rows: readonly Row[];
  readonly hasMore: boolean;
}

const PAGE_ROWS = 50;
const ALL: View = { search: '', filters: {}, order: null };

/** A table with its tools, its grid and its pager. */
export function Browser(props: BrowserProps): JSX.Element {
  const { table, mayWrite, onDone } = props;
  const [view, setView] = useState(ALL);
  const asked = { ...view, search: useSettled(view.search), filters: useSettled(view.filters) };
  const { page, error, count, go, reload } = usePages(table, asked);
  const [selected, setSelected] = useState<readonly Row[]>([]);
  const [opened, setOpened] = useState<RowFormProps['cell'] | 'delete' | 'closed'>('closed');
  useEffect(() => setSelected([]), [page]);
  const canEdit = mayWrite && table.key.length > 0;
  const isFiltered = countSql(table, asked) !== countSql(table, ALL);
  const onClose = (): void => {
    setOpened('closed');
    reload();
  };
  return (
    <section class="card data">
      <Tools {...props} view={view} onView={setView} reload={reload}>
        <Export
          name={table.name}
          about={`All rows${isFiltered ? ' that match the filters' : ''}, in the order of the grid.`}
          parts={(signal) => streamRows(table.db, exportSql(table, asked), signal)}
        />
        {selected.length > 0 ? (
          <button class="danger" onClick={() => setOpened('delete')}>
            Delete {formatCount(selected.length, 'row')}
          </button>
        ) : (
          <button class="primary" disabled={!canEdit} onClick={() => setOpened(null)}>
            Add row
          </button>
        )}
      </Tools>
      <DataGrid
        table={table}
        view={view}
        onView={setView}
        offset={page?.offset ?? 0}
        rows={error === null ? (page?.rows ?? []) : []}
        selected={canEdit ? selected : null}
        onSelect={setSelected}
        onOpen={(row, at) => setOpened({ row, at })}
      />
      {error !== null && (
        <div class="padded">
          <Failure error={error} />
        </div>
      )}
      {error === null && page === null && <Empty title="Loading…" />}
      {error === null && page?.rows.length === 0 && (
        <Empty title={isFiltered ? 'No row matches' : 'No rows'}>
          {isFiltered && <button onClick={() => setView(ALL)}>Clear the filters</button>}
        </Empty>
      )}
      {page !== null && <Pager page={page} count={count} go={go} canEdit={canEdit} />}
      {opened === 'delete' && (
        <DeleteRows table={table} rows={selected} onDone={onDone} onClose={onClose} />
      )}
      {typeof opened === 'object' && (
        <RowForm table={table} cell={opened} canEdit={canEdit} onDone={onDone} onClose={onClose} />
      )}
    </section>
  );
}

interface Pages {
  readonly page: Page | null;
  readonly error: Error | null;
  /** Counting a large table takes longer than reading a page, so this is null meanwhile. */
  readonly count: number | null;
  readonly go: (offset: number) => void;
  readonly reload: () => void;
}

function usePages(table: Table, view: View): Pages {
  const [sql, counter] = [pageSql(table, view), countSql(table, view)];
  const [place, setPlace] = useState({ sql, offset: 0 });
  const offset = place.sql === sql ? place.offset : 0;
  const go = (to: number): void => setPlace({ sql, offset: Math.max(0, to) });
  const query = `${sql} LIMIT ${PAGE_ROWS + 1} OFFSET ${offset}`;
  const page = useLoad(async (signal) => {
    const rows = await fetchRows(table.db, query, signal);
    if (rows.length === 0 && offset > 0) go(offset - PAGE_ROWS);
    return { offset, rows: rows.slice(0, PAGE_ROWS), hasMore: rows.length > PAGE_ROWS };
  }, query);
  const total = useLoad(async (signal) => {
    const { rows } = await select(table.db, counter, signal);
    return { counter, count: Number(rows[0]?.map(textOf)[0]) };
  }, counter);
  useEffect(() => go(offset), [sql]);
  const count = total.error === null && total.value?.counter === counter ? total.value.count : null;
  const reload = (): void => [page, total].forEach((loaded) => loaded.reload());
  return { page: page.value, error: page.error, count, go, reload };
}

function Tools({
  table,
  mayWrite,
  onImport,
  onRefresh,
  view,
  onView,
  reload,
  children,
}: BrowserProps & {
  readonly view: View;
  readonly onView: (view: View) => void;
  readonly reload: () => void;
  readonly children: readonly JSX.Element[];
}): JSX.Element {
  return (
    <header>
      <h2>
        {table.name} <a href={linkTo('schema', table.db, table.name)}>Schema</a>
      </h2>
      <div class="row">
        <input
          type="search"
          placeholder="Search"
          aria-label="Search"
          value={view.search}
          onInput={(event) => onView({ ...view, search: event.currentTarget.value })}
        />
        <button onClick={() => [onRefresh, reload].forEach((call) => call())}>Refresh</button>
        <button disabled={!mayWrite || table.key.length === 0} onClick={onImport}>
          Import
        </button>
        {children}
      </div>
    </header>
  );
}

function Pager({
  page: { offset, rows, hasMore },
  count,
  go,
  canEdit,
}: Pick<Pages, 'count' | 'go'> & { readonly page: Page; readonly canEdit: boolean }): JSX.Element {
  const range = `${formatNumber(offset + 1)}–${formatNumber(offset + rows.length)}`;
  const last = count === null ? null : Math.floor((count - 1) / PAGE_ROWS) * PAGE_ROWS;
  return (
    <footer class="row between">
      <span class="muted">
        {rows.length > 0 && `${range} of `}
        {count === null ? '…' : formatCount(count, 'row')}
        {!canEdit && ' · read-only'}
      </span>
      <div class="row">
        <button disabled={offset === 0} onClick={() => go(0)}>
          First
        </button>
        <button disabled={offset === 0} onClick={() => go(offset - PAGE_ROWS)}>
          Previous
        </button>
        <button disabled={!hasMore} onClick={() => go(offset + PAGE_ROWS)}>
          Next
        </button>
        <button disabled={!hasMore || last === null} onClick={() => go(last ?? 0)}>
          Last
        </button>
      </div>
    </footer>
  );
}
