import type { JSX } from 'preact';
import { useState } from 'preact/hooks';

import { fetchTable } from '../api/rows.ts';
import { fetchSchema, type SchemaObject } from '../api/schema.ts';
import { mayWrite } from '../rights.ts';
import type { PageProps } from '../state.ts';
import { Await, Empty } from '../ui/parts.tsx';
import { linkTo, Picker } from '../ui/picker.tsx';
import { useLoad } from '../ui/use-load.ts';
import { Browser, type BrowserProps } from './data-browser.tsx';
import { ImportForm } from './import-form.tsx';

/** The Data page. It shows the rows of a table, and edits, imports and exports them. */
export function Data({ db, table: chosen, database }: PageProps): JSX.Element {
  const [imports, setImports] = useState(0);
  const schema = useLoad((signal) => fetchSchema(db, signal), `${imports}`);
  /** The table that the import form suggests. It is empty for a new one, and null without a form. */
  const [target, setTarget] = useState<string | null>(null);
  const [status, setStatus] = useState('');
  const tables = (schema.value ?? []).filter(({ type }) => type === 'table' || type === 'view');
  const writable = tables.filter(({ type, name }) => type === 'table' && mayWrite(database, name));
  const onImported = (name: string, message: string): void => {
    setStatus(message);
    location.assign(linkTo('data', db, name));
  };
  const onClose = (): void => {
    setTarget(null);
    setImports((count) => count + 1);
  };
  const importer = (
    <button disabled={!mayWrite(database, null)} onClick={() => setTarget('')}>
      Import a file
    </button>
  );
  const show = (objects: readonly SchemaObject[]): JSX.Element => {
    const name = chosen || tables[0]?.name;
    if (objects.length === 0 || name === undefined)
      return (
        <div class="card">
          <Empty title="No tables yet">
            <p hidden={!mayWrite(database, null)}>
              Import CSV or JSON, <a href={`#/databases/${db}`}>load a SQLite file or a dump</a>, or
              write <a href={`#/sql/${db}`}>SQL</a>.
            </p>
            {importer}
          </Empty>
        </div>
      );
    return (
      <div class="browser">
        <Picker tables={tables} current={name} linkOf={(one) => linkTo('data', db, one)}>
          {importer}
        </Picker>
        <Loader
          key={`${imports} ${name}`}
          db={db}
          name={name}
          mayWrite={mayWrite(database, name)}
          onImport={() => setTarget(name)}
          onDone={setStatus}
        />
      </div>
    );
  };
  return (
    <>
      <Await loaded={schema}>{show}</Await>
      {status !== '' && (
        <span class="toast" role="status" key={status} onAnimationEnd={() => setStatus('')}>
          {status}
        </span>
      )}
      {target !== null && (
        <ImportForm
          db={db}
          tables={writable.map(({ name }) => name)}
          suggested={target}
          onDone={onImported}
          onClose={onClose}
        />
      )}
    </>
  );
}

function Loader({
  db,
  name,
  ...rest
}: Omit<BrowserProps, 'table' | 'onRefresh'> & {
  readonly db: string;
  readonly name: string;
}): JSX.Element {
  const loaded = useLoad((signal) => fetchTable(db, name, signal));
  return (
    <Await loaded={loaded}>
      {(table) => (
        <Browser key={JSON.stringify(table)} table={table} onRefresh={loaded.reload} {...rest} />
      )}
    </Await>
  );
}
