import type { JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';

import { type Change, CHANGES_MAX, followChanges } from '../api/changes.ts';
import { configure } from '../api/cluster.ts';
import type { ApiError } from '../api/http.ts';
import type { PageProps } from '../state.ts';
import { formatTime } from '../ui/format.ts';
import { Card, Empty, Failure, Table } from '../ui/parts.tsx';
import { POLL_MS } from '../ui/use-load.ts';

const TONES = { insert: 'good', update: 'warn', delete: 'bad', schema: 'accent' };

/** The list of changes is redrawn at most once in this interval, however fast changes arrive. */
const DRAW_MS = 100;

/**
 * The Changes page. It shows a live list of changed rows. If the database does not record changes,
 * it offers to turn recording on.
 */
export function Changes({ db, database, session, refresh }: PageProps): JSX.Element {
  const [error, setError] = useState<Error | null>(null);
  if (database?.volume !== undefined)
    return (
      <div class="card">
        <Empty title="The databases of a volume cannot record changed rows" />
      </div>
    );
  if (database?.changes !== false) return <Tail db={db} />;
  const enable = (): void =>
    void configure(db, { changes: true }).then(refresh, (cause: unknown) =>
      setError(cause as Error),
    );
  return (
    <>
      <Failure error={error} />
      <div class="card">
        <Empty title={`${db} does not record changes`}>
          <p>When recording is on, every write also saves a copy of its changed rows on disk.</p>
          {session.permissions.includes('databases') ? (
            <button class="primary" onClick={enable}>
              Record changes
            </button>
          ) : (
            <p>
              A user with the permission <code>databases</code> can switch it on.
            </p>
          )}
        </Empty>
      </div>
    </>
  );
}

function Tail({ db }: { readonly db: string }): JSX.Element {
  const [isPaused, setPaused] = useState(false);
  const [tables, setTables] = useState('');
  const { changes, state, clear } = useTail({ db, tables, isPaused });
  const label = isPaused ? 'Paused' : typeof state === 'string' ? state : 'Interrupted';
  const tools = (
    <>
      <span class={label === 'Live' ? 'badge good' : 'badge'}>{label}</span>
      <input
        placeholder="All tables"
        aria-label="Tables, separated by commas"
        onChange={(event) =>
          setTables(event.currentTarget.value.trim().replaceAll(/\s*,\s*/g, ','))
        }
      />
      <button onClick={() => setPaused(!isPaused)}>{isPaused ? 'Resume' : 'Pause'}</button>
      <button onClick={clear}>Restart</button>
    </>
  );
  const rows = changes
    .toReversed()
    .map((change) => [
      formatTime(change.time),
      <span class={`badge ${TONES[change.op]}`}>{change.op}</span>,
      change.table,
      <Values change={change} />,
    ]);
  return (
    <>
      {typeof state !== 'string' && <Failure error={state} />}
      <Card title="Newest first" aside={tools}>
        {rows.length === 0 ? (
          <Empty title="Waiting for changes">Committed writes appear here.</Empty>
        ) : (
          <Table head={['Time', 'Operation', 'Table', 'Row']} rows={rows} />
        )}
        {rows.length === CHANGES_MAX && (
          <footer class="muted">Only the last {CHANGES_MAX} changes are shown.</footer>
        )}
      </Card>
    </>
  );
}

function Values({ change: { sql, before, after } }: { readonly change: Change }): JSX.Element {
  return (
    <div class="values">
      {sql ??
        Object.entries(after ?? before ?? {}).map(([name, value]) => (
          <span>
            <span class="muted">{name}</span>{' '}
            {before && before[name] !== value ? (
              <>
                <del>{before[name]}</del> <ins>{value}</ins>
              </>
            ) : (
              value
            )}
          </span>
        ))}
    </div>
  );
}

/**
 * Follows the change stream of a database. After a pause or an error, it resumes after the last
 * transaction that it received, so no transaction is missed.
 */
function useTail({ db, tables, isPaused }: { db: string; tables: string; isPaused: boolean }): {
  changes: readonly Change[];
  state: string | Error;
  clear: () => void;
} {
  const tail = useRef({ since: '', changes: [] as readonly Change[] });
  const [changes, setChanges] = useState(tail.current.changes);
  const [state, setState] = useState<string | Error>('Connecting');
  const [round, setRound] = useState(0);
  useEffect(() => {
    const stop = new AbortController();
    const own = tail.current;
    const follow = async (): Promise<void> => {
      try {
        for await (const next of followChanges({ db, tables, since: own.since }, stop.signal)) {
          own.since = next.id;
          own.changes = [...own.changes, ...next.changes].slice(-CHANGES_MAX);
          setState('Live');
        }
      } catch (cause) {
        if (stop.signal.aborted) return;
        const error = cause as ApiError;
        setState(error);
        if (error.code !== 'unauthorized') setTimeout(() => void follow(), POLL_MS);
      }
    };
    if (!isPaused) void follow();
    const timer = setInterval(() => setChanges(own.changes), DRAW_MS);
    return () => {
      stop.abort();
      clearInterval(timer);
    };
  }, [tables, isPaused, round]);
  const clear = (): void => {
    tail.current = { since: '', changes: [] };
    setRound(round + 1);
  };
  return { changes, state, clear };
}
