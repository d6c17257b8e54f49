// The tests of other projects that fail with quorlite's drivers, and why.

/** `tests` matches the full names of tests that fail for `reason`. */
export interface Exception {
  readonly tests: RegExp;
  readonly reason: string;
}

/** By suite. */
export const EXCEPTIONS: Readonly<Record<string, readonly Exception[]>> = {
  'better-sqlite3': [
    {
      tests: /^entrypoints (?:publishes|rejects|keeps)|"nativeBinding" option/,
      reason: "they test how the package's C++ addon is loaded",
    },
    {
      tests: /loadExtension\(\) (?:should (?:register|not allow reg)|while)/,
      reason: 'no C extensions',
    },
    {
      tests: /wal_checkpoint.* size of the WAL|associated temporary files|AtExit.* gracefully/,
      reason: 'they look for the -wal file, and a replicated database has none',
    },
    {
      tests: /pragma\(\) should respect readonly|unsafe operations by default/,
      reason: 'journal_mode has no effect, so every connection may set any',
    },
  ],
  node: [
    { tests: /(?:fts3|fts4|rbu|geopoly) (?:is enabled|parenthesis)/, reason: 'not in our SQLite' },
    { tests: /backup fails when path cannot be opened/, reason: 'the message adds the cause' },
    { tests: /lock cannot be acquired/, reason: 'as in WAL mode, a writer never blocks a reader' },
    { tests: /--no-experimental-sqlite/, reason: "the flag turns off only Node's own module" },
  ],
};
