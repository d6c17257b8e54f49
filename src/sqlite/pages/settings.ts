/**
 * SQLite settings that must not be changed, because the page storage layer relies on them. `text`
 * holds the PRAGMA statements that apply them. A connection must run these right after opening.
 */
export interface FixedSettings {
  readonly text: string;
  /**
   * Returns why the PRAGMA is rejected, or null if it is allowed. `value` is null if the PRAGMA
   * only reads the setting.
   */
  refuse(name: string, value: string | null): string | null;
}

const COMMON: Readonly<Record<string, readonly string[]>> = {
  page_size: ['4096'],
  // SQLite may write pages before it commits. That is safe, because readers do not see them yet.
  cache_spill: ['on', 'true', 'yes'],
  // No sync is needed: the Raft log provides durability.
  synchronous: ['off', '0', 'false', 'no'],
  temp_store: ['memory', '2', 'file', '1'],
};

/**
 * Settings of the write connection. It is the only writer, so it can use exclusive locking, which
 * lets SQLite keep its page cache between transactions.
 */
export const WRITER_SETTINGS: FixedSettings = fix({
  ...COMMON,
  locking_mode: ['exclusive'],
  // With journal_mode = OFF, the statement `ROLLBACK TO savepoint` would have no effect. See
  // https://www.sqlite.org/pragma.html#pragma_journal_mode.
  journal_mode: ['memory'],
});

/**
 * Settings of the connection that runs long write transactions on a worker thread. It keeps its
 * rollback journal and temporary data in files instead of in memory.
 */
export const DETACHED_SETTINGS: FixedSettings = fix({
  ...COMMON,
  // With normal locking, SQLite checks before each transaction whether the file has changed.
  locking_mode: ['normal'],
  journal_mode: ['truncate'],
  // SQLite drops all temporary tables when `temp_store` changes. We trigger that by briefly
  // switching to `memory`, so that value must be allowed too.
  temp_store: ['file', '1', 'memory', '2'],
});

/**
 * Settings of read connections. With normal locking, SQLite locks the file at the start of each
 * transaction. The lock request tells our VFS that a transaction has begun. The VFS then selects
 * the newest database version and keeps it readable until the transaction ends.
 */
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
