import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';

import { splitScript } from '../../src/sqlite/text/splitter.ts';
import { streamRows } from '../api/cursor.ts';
import { fetchNames } from '../api/schema.ts';
import { type Outcome, type Result, runScript } from '../api/sql.ts';
import { bounded, isDestructive, ROWS_MAX } from '../api/statements.ts';
import type { PageProps } from '../state.ts';
import { Dialog } from '../ui/dialog.tsx';
import { Export } from '../ui/export.tsx';
import { formatCount, formatNumber } from '../ui/format.ts';
import { Grid, Plan } from '../ui/grid.tsx';
import { Await, Card, Empty, Failure, Notice } from '../ui/parts.tsx';
import { useLoad } from '../ui/use-load.ts';
import { SqlHistory, type SqlHistoryProps } from './sql-history.tsx';

type Run =
  | { readonly kind: 'idle' }
  | { readonly kind: 'running'; readonly stop: AbortController }
  | { readonly kind: 'failed'; readonly error: Error }
  | ({
      readonly kind: 'done';
      readonly statements: readonly string[];
      readonly ms: number;
    } & Outcome);

/** Maximum number of results shown for a script. If there are more, the earliest are hidden. */
const RESULTS_MAX = 20;
const EXPLAIN = /^(?:explain\s+(?:query\s+plan\s+)?)?/i;
const MODIFIER = navigator.userAgent.includes('Mac') ? '⌘' : 'Ctrl';

/** The SQL page: an editor, with the results of the last script below it. */
export function Sql({ db, history }: PageProps): JSX.Element {
  const editor = useLoad(() => import('../ui/editor.tsx'));
  // This fails if the user may not read the schema. The editor then completes only keywords.
  const names = useLoad((signal) => fetchNames(db, signal));
  const selection = useRef('');
  const [initial, setInitial] = useState({ text: history.draftOf(db) });
  const [run, setRun] = useState<Run>({ kind: 'idle' });
  const [unconfirmed, setUnconfirmed] = useState<readonly string[] | null>(null);
  const script = (): string => selection.current || history.draftOf(db);
  const send = async (statements: readonly string[]): Promise<void> => {
    const stop = new AbortController();
    const since = performance.now();
    setRun({ kind: 'running', stop });
    const past = { db, sql: script().trim(), timeMs: Date.now(), hasFailed: true };
    try {
      const outcome = await runScript(db, statements.map(bounded), stop.signal);
      past.hasFailed = outcome.error !== null;
      setRun({ kind: 'done', statements, ms: performance.now() - since, ...outcome });
      if (statements.some((sql) => /^(?:create|alter|drop)/i.test(sql))) names.reload();
    } catch (error) {
      setRun({ kind: 'failed', error: error as Error });
    }
    history.add(past);
  };
  const start = (explains: boolean): void => {
    const statements = splitScript(script()).map(({ text }) => text);
    if (statements.length === 0 || run.kind === 'running') return;
    if (explains) void send(statements.map((sql) => sql.replace(EXPLAIN, 'EXPLAIN QUERY PLAN ')));
    else if (statements.some(isDestructive)) setUnconfirmed(statements);
    else void send(statements);
  };
  const onChange = (text: string, selected: string): void => {
    history.setDraft(db, text);
    selection.current = selected;
  };
  return (
    <>
      <Workbench
        run={run}
        start={start}
        db={db}
        history={history}
        onChoose={(text) => setInitial({ text })}
      >
        <Await loaded={editor}>
          {({ Editor }) => <Editor initial={initial} names={names.value} onChange={onChange} />}
        </Await>
      </Workbench>
      <Results run={run} db={db} />
      {unconfirmed !== null && (
        <Confirm
          db={db}
          statements={unconfirmed}
          onSubmit={() => void send(unconfirmed)}
          onClose={() => setUnconfirmed(null)}
        />
      )}
    </>
  );
}

function Confirm({
  db,
  statements,
  ...handlers
}: {
  readonly db: string;
  readonly statements: readonly string[];
  readonly onSubmit: () => void;
  readonly onClose: () => void;
}): JSX.Element {
  return (
    <Dialog title={`Run this on ${db}?`} action="Run anyway" isDangerous {...handlers}>
      <p>This drops an object or changes every row of a table. It cannot be undone.</p>
      <pre>{statements.filter(isDestructive).join('\n')}</pre>
    </Dialog>
  );
}

function Workbench({
  run,
  start,
  children,
  ...past
}: Omit<SqlHistoryProps, 'onClose'> & {
  readonly run: Run;
  readonly start: (explains: boolean) => void;
  readonly children: JSX.Element;
}): JSX.Element {
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key !== 'Enter' || !(event.ctrlKey || event.metaKey)) return;
    event.preventDefault();
    start(event.shiftKey);
  };
  const [showsHistory, setShowsHistory] = useState(false);
  const isRunning = run.kind === 'running';
  return (
    <div class="card workbench" onKeyDown={onKeyDown}>
      {children}
      <footer class="row">
        <button class="primary" disabled={isRunning} onClick={() => start(false)}>
          Run <kbd>{MODIFIER} ↵</kbd>
        </button>
        <button disabled={isRunning} onClick={() => start(true)}>
          Explain <kbd>{MODIFIER} ⇧ ↵</kbd>
        </button>
        <button onClick={() => setShowsHistory(true)}>History</button>
        {isRunning && <button onClick={() => run.stop.abort()}>Cancel</button>}
        <span class="muted" role="status">
          {run.kind === 'done' &&
            `${formatCount(run.results.length, 'statement')} in ${formatNumber(run.ms)} ms`}
        </span>
      </footer>
      {showsHistory && <SqlHistory {...past} onClose={() => setShowsHistory(false)} />}
    </div>
  );
}

function Results({ run, db }: { readonly run: Run; readonly db: string }): JSX.Element {
  if (run.kind === 'idle')
    return <Empty title="Results appear here">Run the whole script, or select a part of it.</Empty>;
  if (run.kind === 'running')
    return (
      <div class="empty" aria-busy="true">
        Running…
      </div>
    );
  if (run.kind === 'failed') return <Failure error={run.error} />;
  const { results, statements, error, isRolledBack } = run;
  const hidden = Math.max(0, results.length - RESULTS_MAX);
  return (
    <>
      {error !== null && (
        <Notice tone="bad" title={`Statement ${results.length + 1} of ${statements.length} failed`}>
          <p>{error}</p>
          {results.length + 1 < statements.length && <p>The statements after it did not run.</p>}
        </Notice>
      )}
      {isRolledBack && (
        <Notice tone="warn" title="The transaction was rolled back">
          The script ended before a COMMIT ran, so the transaction’s changes were discarded.
        </Notice>
      )}
      {hidden > 0 && <p class="muted">Only the last {RESULTS_MAX} results are shown.</p>}
      {results.slice(hidden).map((result, at) => {
        const sql = statements[hidden + at] ?? '';
        const isPlan = /^explain\s+query/i.test(sql);
        const isCut = result.rows.length > ROWS_MAX && bounded(sql) !== sql;
        const aside = (
          <>
            {summaryOf(result)}
            {result.cols.length > 0 && (
              <Export
                name="result"
                about={
                  isCut
                    ? 'The query runs again, to get all of its rows.'
                    : 'All rows of this result.'
                }
                parts={(signal) => (isCut ? streamRows(db, sql, signal) : [result])}
              />
            )}
          </>
        );
        return (
          <div class="result">
            <Card title={sql.slice(0, 200)} aside={isPlan ? 'Query plan' : aside}>
              {isPlan ? (
                <Plan result={result} />
              ) : (
                result.cols.length > 0 && <Grid result={result} />
              )}
            </Card>
          </div>
        );
      })}
    </>
  );
}

function summaryOf({ cols, rows, affected_row_count: changed }: Result): string {
  if (cols.length === 0)
    return changed === 0 ? 'Done, no rows changed' : `${formatCount(changed, 'row')} changed`;
  if (rows.length > ROWS_MAX) return `First ${formatCount(ROWS_MAX, 'row')}; there are more`;
  return formatCount(rows.length, 'row');
}
