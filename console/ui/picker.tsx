import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';

import type { SchemaObject } from '../api/schema.ts';
import { Empty } from './parts.tsx';

/** Returns the address of a table on the Data or the Schema page. */
export function linkTo(page: 'data' | 'schema', db: string, table: string): string {
  return `#/${page}/${db}/${encodeURIComponent(table)}`;
}

/** The list of tables and views beside a page about one of them. */
export function Picker({
  tables,
  current,
  linkOf,
  children,
}: {
  readonly tables: readonly SchemaObject[];
  readonly current: string;
  readonly linkOf: (table: string) => string;
  readonly children?: ComponentChildren;
}): JSX.Element {
  const [filter, setFilter] = useState('');
  const found = tables.filter(({ name }) => name.toLowerCase().includes(filter.toLowerCase()));
  return (
    <div class="card picker">
      <input
        type="search"
        placeholder="Filter tables"
        aria-label="Filter tables"
        onInput={(event) => setFilter(event.currentTarget.value)}
      />
      {found.map(({ name, type }) => (
        <a key={name} href={linkOf(name)} title={name} aria-current={name === current}>
          <span>{name}</span> {type === 'view' && <span class="muted">view</span>}
        </a>
      ))}
      {found.length === 0 && <Empty title="No match" />}
      {children}
    </div>
  );
}
