/**
 * Settings of SQLite that page versions rely on. A connection executes `text` once, right after it
 * was opened; from then on its file refuses any other value.
 */
export interface FixedSettings {
  readonly text: string;
  /** Returns why the PRAGMA is rejected, or null if allowed. `value` is null for a query. */
  refuse(name: string, value: string | null): string | null;
}

const COMMON: Readonly<Record<string, readonly string[]>> = {
  page_size: ['4096'],
  // Writing pages before the commit is safe, because they only go to a draft.
  cache_spill: ['on', 'true', 'yes'],
  // No sync is needed: the Raft log provides durability.
  synchronous: ['off', '0', 'false', 'no'],
  temp_store: ['memory', '2', 'file', '1'],
};

/** Settings of the write connection. It keeps its cache, because it is the only writer. */
export const WRITER_SETTINGS: FixedSettings = fix({
  ...COMMON,
  locking_mode: ['exclusive'],
  // OFF would make ROLLBACK TO do nothing; see https://www.sqlite.org/pragma.html#pragma_journal_mode.
  journal_mode: ['memory'],
});

/** Settings of a `DetachedWriter`. Long transactions keep journals and temporary data in files. */
export const DETACHED_SETTINGS: FixedSettings = fix({
  ...COMMON,
  // Before each transaction SQLite checks whether the file was changed.
  locking_mode: ['normal'],
  journal_mode: ['truncate'],
  // Other values are allowed because briefly changing this setting drops all temporary objects.
  temp_store: ['file', '1', 'memory', '2'],
});

/** Settings of read connections. Each transaction locks the file, and so pins a state. */
export const READER_SETTINGS: FixedSettings = fix({ ...COMMON, locking_mode: ['normal'] });

/** Builds `FixedSettings` from the allowed values of each PRAGMA; the first value is applied. */
function fix(values: Readonly<Record<string, readonly string[]>>): FixedSettings {
  const pragmas = Object.entries(values).map(([name, [value]]) => `PRAGMA ${name} = ${value};`);
  return {
    text: pragmas.join(' '),
    refuse: (name, value) => {
      const allowed = value === null ? undefined : values[name.toLowerCase()];
      if (allowed === undefined || allowed.includes(value?.toLowerCase() ?? '')) return null;
      return `PRAGMA ${name.toLowerCase()} cannot be changed`;
    },
  };
}
