import type { JSX } from 'preact';

import { BUILT_IN } from '../../src/base/pure/built-in.ts';
import { textLiteral } from '../../src/sqlite/text/quote.ts';
import { fetchSchema, type SchemaObject } from '../api/schema.ts';
import { select, textOf } from '../api/sql.ts';
import { mayWrite } from '../rights.ts';
import type { PageProps } from '../state.ts';
import { Await, Card, Empty, Table } from '../ui/parts.tsx';
import { linkTo, Picker } from '../ui/picker.tsx';
import { useLoad } from '../ui/use-load.ts';

/** The Schema page. It shows tables and views with their columns and definitions. */
export function Schema({ db, database, table: chosen }: PageProps): JSX.Element {
  const schema = useLoad((signal) => fetchSchema(db, signal));
  const show = (objects: readonly SchemaObject[]): JSX.Element => {
    const tables = objects.filter(({ type }) => type === 'table' || type === 'view');
    const current = tables.find(({ name }) => name === chosen) ?? tables[0];
    if (current === undefined)
      return (
        <div class="card">
          <Empty title="No tables yet">
            <p hidden={!mayWrite(database, null)}>
              Create one in the <a href={`#/sql/${db}`}>SQL editor</a>, or{' '}
              <a href={`#/databases/${db}`}>load a file</a>.
            </p>
          </Empty>
        </div>
      );
    const attached = objects.filter(
      (one) => one !== current && one.table.toLowerCase() === current.name.toLowerCase(),
    );
    return (
      <div class="browser">
        <Picker
          tables={tables}
          current={current.name}
          linkOf={(name) => linkTo('schema', db, name)}
        />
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
  const table = textLiteral(name);
  const sql = `SELECT c.name, c.type, concat_ws(', ', iif(c.pk, 'primary key'),
    iif(c."notnull", 'not null'),
    (SELECT group_concat(iif(n > 1, 'unique (' || names || ')', 'unique'), ', ') FROM (
      SELECT count(*) AS n, group_concat(ifnull(k.name, '…'), ', ') AS names
      FROM ${BUILT_IN}.pragma_index_list(${table}) i, ${BUILT_IN}.pragma_index_info(i.name) k
      WHERE i."unique" AND NOT i.partial AND i.origin <> 'pk'
      GROUP BY i.name HAVING max(k.cid = c.cid))),
    (SELECT group_concat('references ' || f."table", ', ')
      FROM ${BUILT_IN}.pragma_foreign_key_list(${table}) f WHERE f."from" = c.name),
    iif(c.hidden > 1, 'generated'), 'default ' || c.dflt_value)
    FROM ${BUILT_IN}.pragma_table_xinfo(${table}) c WHERE c.hidden <> 1`;
  const columns = useLoad((signal) => select(db, sql, signal));
  return (
    <div class="stack">
      <Card title={name} aside={<a href={linkTo('data', db, name)}>Browse the rows</a>}>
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
    </div>
  );
}
