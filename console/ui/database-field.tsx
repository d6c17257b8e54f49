import type { JSX } from 'preact';

import type { Session } from '../api/cluster.ts';

/** Chooses a database: from a list, or by its name if the session has only a page of them. */
export function DatabaseField({
  session,
  value,
  onChange,
}: {
  readonly session: Session;
  readonly value?: string;
  readonly onChange?: (name: string) => void;
}): JSX.Element {
  const names = new Set([...session.databases.map(({ name }) => name), value ?? []].flat());
  const options = [...names].map((name) => <option key={name}>{name}</option>);
  const common = {
    name: 'db',
    'aria-label': 'Database',
    onChange: ({ currentTarget }: Event) => onChange?.((currentTarget as HTMLInputElement).value),
  };
  if (session.next === undefined)
    return (
      <select {...common} value={value}>
        {options}
      </select>
    );
  return (
    <>
      <input {...common} key={value} defaultValue={value} list="databases" autocomplete="off" />
      <datalist id="databases">{options}</datalist>
    </>
  );
}
