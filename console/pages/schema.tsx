import type { JSX } from 'preact';
import { useState } from 'preact/hooks';

import { BUILT_IN } from '../../src/base/pure/built-in.ts';
import { fetchSchema, type SchemaObject } from '../api/schema.ts';
import { select, textOf } from '../api/sql.ts';
import { quoted } from '../api/statements.ts';
import type { PageProps } from '../state.ts';
import { Grid } from '../ui/grid.tsx';
import { Await, Card, Empty, Table } from '../ui/parts.tsx';
import { useLoad } from '../ui/use-load.ts';

const PREVIEW_ROWS = 20;

/** The Schema page. It shows tables and views with their columns, definitions and first rows. */
export function Schema({ db }: PageProps): JSX.Element {
  const schema = useLoad((signal) => fetchSchema(db, signal));
  const [filter, setFilter] = useState('');
  const [chosen, setChosen] = useState('');
  const show = (objects: readonly SchemaObject[]): JSX.Element => {
    const tables = objects.filter(({ type }) => type === 'table' || type === 'view');
    const current = tables.find(({ name }) => name === chosen) ?? tables[0];
    if (current === undefined)
      return (
        <div class="card">
          <Empty title="No tables yet">
            Create one in the <a href={`#/sql/${db}`}>SQL editor</a>, or{' '}
            <a href={`#/databases/${db}`}>load a file</a>.
          </Empty>
        </div>
      );
    const found = tables.filter(({ name }) => name.toLowerCase().includes(filter.toLowerCase()));
    const attached = objects.filter(
      (one) => one !== current && one.table.toLowerCase() === current.name.toLowerCase(),
    );
    return (
      <div class="browser">
        <div class="card picker">
          <input
            type="search"
            placeholder="Filter tables"
            aria-label="Filter tables"
            onInput={(event) => setFilter(event.currentTarget.value)}
          />
          {found.map(({ name, type }) => (
            <button key={name} aria-current={name === current.name} onClick={() => setChosen(name)}>
              {name} <span class="muted">{type}</span>
            </button>
          ))}
          {found.length === 0 && <Empty title="No match" />}
        </div>
        <Details key={current.name} db={db} name={current.name} objects={[current, ...attached]} />
      </div>
    );
  };
  return <Await loaded={schema}>{show}</Await>;
}

function Details({
  db,
  name,
  objects,
}: {
  readonly db: string;
  readonly name: string;
  readonly objects: readonly SchemaObject[];
}): JSX.Element {
  const sql = `SELECT name, type, concat_ws(', ', iif(pk, 'primary key'),
    iif("notnull", 'not null'), iif(hidden > 1, 'generated'), 'default ' || dflt_value)
    FROM ${BUILT_IN}.pragma_table_xinfo('${name.replaceAll("'", "''")}') WHERE hidden <> 1`;
  const columns = useLoad((signal) => select(db, sql, signal));
  const preview = useLoad((signal) =>
    select(db, `SELECT * FROM ${quoted(name)} LIMIT ${PREVIEW_ROWS}`, signal),
  );
  return (
    <div class="stack">
      <Card title={name}>
        <Await loaded={columns}>
          {({ rows }) => (
            <Table
              head={['Column', 'Type', 'Constraints']}
              rows={rows.map((row) => row.map(textOf))}
            />
          )}
        </Await>
      </Card>
      <Card title="Definition" aside="With indexes and triggers">
        <pre>{objects.map((one) => `${one.sql};`).join('\n\n')}</pre>
      </Card>
      <Card title="Rows" aside={`Preview of up to ${PREVIEW_ROWS} rows`}>
        <Await loaded={preview}>{(result) => <Grid result={result} />}</Await>
      </Card>
    </div>
  );
}
