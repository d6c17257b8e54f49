import type { Clock } from '../../base/pure/clock.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { LogLimit } from '../../base/pure/logger.ts';
import { problemsOf } from '../../base/pure/problems/list.ts';
import { PROBLEMS } from '../../base/pure/problems/table.ts';
import {
  COPY_WARNING,
  type SqlNotice,
  type SqlRules,
  type TemporaryTable,
} from '../../sqlite/execute/rules.ts';
import { LISTED_TABLES_MAX } from '../../sqlite/execute/temporary-database.ts';
import type { DatabaseSettings } from '../../sqlite/request/database-settings.ts';
import type { NodeOptions } from './node-options.ts';

/** The most databases for which a node gives one kind of warning. Tenants all run the same SQL. */
const WARNED_DATABASES_MAX = 20;

/** A warning about stored rows is repeated, because each time concerns other rows. */
const REPEAT_MS = 60_000;

/** How long a discarded table is remembered. A later miss of its name has another cause. */
const DISCARDED_MS = 3_600_000;

const WARNINGS = {
  QUORLITE_MISQUOTED_COPY: COPY_WARNING,
  QUORLITE_LOST_TRIGGER:
    'A copy ran without the temporary triggers that earlier requests of its session created. ' +
    'Check its rows, and create such a trigger in the request that needs it',
  QUORLITE_DOUBLE_QUOTED_STRING:
    'A name in double quotes matches no column, and was taken for a string. Correct the name, ' +
    "or use single quotes. The database's setting doubleQuotedStrings: false makes this an error",
  QUORLITE_FOREIGN_KEYS:
    'Foreign keys hold for only some writes to a database: they are on for libSQL clients and ' +
    "the console, and off for all others. Set the database's foreignKeys to true or false",
  QUORLITE_IGNORED_PRAGMA: 'A PRAGMA has no effect in quorlite. Remove it, and do not rely on it',
} as const;

/** What holds in place of each ignored PRAGMA. */
const IGNORED: Partial<Record<SqlNotice['kind'], string>> = {
  max_page_count: "the database's setting maxBytes limits its size",
  secure_delete: 'deleted data can remain in free pages, the log, the history and backups',
  trusted_schema: 'the schema is always trusted',
};

type Code = keyof typeof WARNINGS;

/** The rules of one database, with what its connections have reported. */
interface Known extends SqlRules {
  allowsQuotedStrings: boolean;
  name: string | null;
  noticed: readonly SqlNotice['kind'][];
  /** The discarded tables, newest first. */
  tables: readonly (TemporaryTable & { readonly atMs: number })[];
}

/** The `SqlRules` of a node's databases. They last while a database sleeps, so each warns once. */
export class DatabaseRules {
  readonly #options: Pick<NodeOptions, 'logger' | 'onSqlWarning'>;
  readonly #clock: Pick<Clock, 'now'>;
  readonly #repeats: LogLimit;
  readonly #known = new Map<GroupId, Known>();
  readonly #warned = new Map<Code, number>();

  constructor(options: Pick<NodeOptions, 'logger' | 'onSqlWarning'>, clock: Pick<Clock, 'now'>) {
    this.#repeats = new LogLimit(clock, REPEAT_MS);
    this.#options = options;
    this.#clock = clock;
  }

  /** Returns the rules of a group, which follow later calls of `configure`. */
  of(group: GroupId): SqlRules {
    return this.#get(group);
  }

  /** Takes a database's name and settings from the catalog. */
  configure(group: GroupId, name: string | null, settings: DatabaseSettings): void {
    const known = this.#get(group);
    known.name = name;
    known.allowsQuotedStrings = settings.doubleQuotedStrings !== false;
  }

  /** Returns the name that `configure` has last given a group, or null. */
  nameOf(group: GroupId): string | null {
    return this.#known.get(group)?.name ?? null;
  }

  /** Forgets a group that has left this node. */
  delete(group: GroupId): void {
    this.#known.delete(group);
  }

  #get(group: GroupId): Known {
    const clock = this.#clock;
    const known: Known = this.#known.get(group) ?? {
      allowsQuotedStrings: true,
      name: null,
      noticed: [],
      tables: [],
      get discarded() {
        if (known.tables.length > 0)
          known.tables = known.tables.filter(({ atMs }) => clock.now() - atMs < DISCARDED_MS);
        return known.tables;
      },
      notice: (notice) => this.#onNotice(known, notice),
    };
    this.#known.set(group, known);
    return known;
  }

  #onNotice(known: Known, notice: SqlNotice): void {
    const { name: database } = known;
    if (database === null || known.noticed.includes(notice.kind)) return;
    if (notice.kind === 'discarded') return this.#onDiscarded(known, notice.tables);
    if (notice.kind === 'missed rows') return this.#onMissedRows(database, notice.table);
    if (notice.kind === 'misquoted copy' || notice.kind === 'lost trigger') {
      const { kind, ...fields } = notice;
      const code = kind === 'lost trigger' ? 'QUORLITE_LOST_TRIGGER' : 'QUORLITE_MISQUOTED_COPY';
      if (!this.#repeats.allows(`${database} ${code} ${notice.statement}`)) return;
      const problem = kind === 'lost trigger' ? 'lost-trigger' : 'misquoted-copy';
      problemsOf(this.#options.logger).raise({
        kind: problem,
        subject: database,
        message: `Rows of the database ${database} may be wrong. ${PROBLEMS[problem].title}`,
        fields: { database, ...fields },
      });
      this.#emit(code, { database, ...fields });
      return;
    }
    const noticed = [...known.noticed, notice.kind];
    known.noticed = noticed;
    const note = IGNORED[notice.kind];
    if (note !== undefined)
      this.#warn('QUORLITE_IGNORED_PRAGMA', { database, pragma: notice.kind, note });
    else if (notice.kind === 'quoted string')
      this.#warn('QUORLITE_DOUBLE_QUOTED_STRING', { database, statement: notice.statement });
    else if (noticed.includes('keys on by default') && noticed.includes('keys off by default'))
      this.#warn('QUORLITE_FOREIGN_KEYS', { database });
  }

  #onDiscarded(known: Known, tables: readonly TemporaryTable[]): void {
    const atMs = this.#clock.now();
    const newer = tables.map((table) => ({ ...table, atMs }));
    // A retry may create the table again, when its rows are already gone.
    const all = [...newer.filter(({ hasRows }) => hasRows), ...known.tables, ...newer];
    const firsts = all.filter(({ name }, at) => all.findIndex((one) => one.name === name) === at);
    known.tables = firsts.slice(0, LISTED_TABLES_MAX);
  }

  #onMissedRows(database: string, table: string): void {
    if (!this.#repeats.allows(`${database} discarded ${table}`)) return;
    const kind = 'discarded-rows';
    const message = `Rows of the database ${database} may be lost. ${PROBLEMS[kind].title}`;
    const fields = { database, table };
    problemsOf(this.#options.logger).raise({ kind, subject: database, message, fields });
  }

  #warn(code: Code, fields: Readonly<Record<string, string>>): void {
    const count = this.#warned.get(code) ?? 0;
    if (count === WARNED_DATABASES_MAX) return;
    this.#warned.set(code, count + 1);
    this.#options.logger.warn?.(WARNINGS[code], fields);
    this.#emit(code, fields);
  }

  #emit(code: Code, fields: Readonly<Record<string, string>>): void {
    const details = Object.entries(fields).map(([name, value]) => `${name}: ${value}`);
    this.#options.onSqlWarning?.(code, `${WARNINGS[code]} (${details.join(', ')})`);
  }
}
