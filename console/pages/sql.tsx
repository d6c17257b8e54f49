import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';

import { splitScript } from '../../src/sqlite/text/splitter.ts';
import { fetchNames } from '../api/schema.ts';
import { type Outcome, type Result, runScript } from '../api/sql.ts';
import { bounded, isDestructive, ROWS_MAX } from '../api/statements.ts';
import type { PageProps } from '../state.ts';
import { Dialog } from '../ui/dialog.tsx';
import { formatCount, formatNumber } from '../ui/format.ts';
import { Grid, Plan } from '../ui/grid.tsx';
import { Await, Card, Empty, Failure, Notice } from '../ui/parts.tsx';
import { useLoad } from '../ui/use-load.ts';

type Run =
  | { readonly kind: 'idle' }
  | { readonly kind: 'running'; readonly stop: AbortController }
  | { readonly kind: 'failed'; readonly error: Error }
  | ({
      readonly kind: 'done';
      readonly statements: readonly string[];
      readonly ms: number;
    } & Outcome);

/**
 * The text of the SQL editor for each database. It is not saved in browser storage, because SQL can
 * contain secrets.
 */
export const drafts: Map<string, string> = new Map();

/** Maximum number of results shown for a script. If there are more, the earliest are hidden. */
const RESULTS_MAX = 20;
const EXPLAIN = /^(?:explain\s+(?:query\s+plan\s+)?)?/i;
const MODIFIER = navigator.userAgent.includes('Mac') ? '⌘' : 'Ctrl';

/** The SQL page: an editor, with the results of the last script below it. */
export function Sql({ db }: PageProps): JSX.Element {
  const editor = useLoad(() => import('../ui/editor.tsx'));
  // This fails if the user may not read the schema. The editor then completes only keywords.
  const names = useLoad((signal) => fetchNames(db, signal));
  const selection = useRef('');
  const [run, setRun] = useState<Run>({ kind: 'idle' });
  const [unconfirmed, setUnconfirmed] = useState<readonly string[] | null>(null);
  const send = async (statements: readonly string[]): Promise<void> => {
    const stop = new AbortController();
    const since = performance.now();
    setRun({ kind: 'running', stop });
    try {
      const outcome = await runScript(db, statements.map(bounded), stop.signal);
      setRun({ kind: 'done', statements, ms: performance.now() - since, ...outcome });
      if (statements.some((sql) => /^(?:create|alter|drop)/i.test(sql))) names.reload();
    } catch (error) {
      setRun({ kind: 'failed', error: error as Error });
    }
  };
  const start = (explains: boolean): void => {
    const statements = splitScript(selection.current || (drafts.get(db) ?? '')).map(
      ({ text }) => text,
    );
    if (statements.length === 0 || run.kind === 'running') return;
    if (explains) void send(statements.map((sql) => sql.replace(EXPLAIN, 'EXPLAIN QUERY PLAN ')));
    else if (statements.some(isDestructive)) setUnconfirmed(statements);
    else void send(statements);
  };
  const onChange = (text: string, selected: string): void => {
    drafts.set(db, text);
    selection.current = selected;
  };
  return (
    <>
      <Workbench run={run} start={start}>
        <Await loaded={editor}>
          {({ Editor }) => (
            <Editor initial={drafts.get(db) ?? ''} names={names.value} onChange={onChange} />
          )}
        </Await>
      </Workbench>
      <Results run={run} />
      {unconfirmed !== null && (
        <Dialog
          title={`Run this on ${db}?`}
          action="Run anyway"
          isDangerous
          onSubmit={() => void send(unconfirmed)}
          onClose={() => setUnconfirmed(null)}
        >
          <p>This drops an object or changes every row of a table. It cannot be undone.</p>
          <pre>{unconfirmed.filter(isDestructive).join('\n')}</pre>
        </Dialog>
      )}
    </>
  );
}

function Workbench({
  run,
  start,
  children,
}: {
  readonly run: Run;
  readonly start: (explains: boolean) => void;
  readonly children: JSX.Element;
}): JSX.Element {
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key !== 'Enter' || !(event.ctrlKey || event.metaKey)) return;
    event.preventDefault();
    start(event.shiftKey);
  };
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
        {isRunning && <button onClick={() => run.stop.abort()}>Cancel</button>}
        <span class="muted" role="status">
          {run.kind === 'done' &&
            `${formatCount(run.results.length, 'statement')} in ${formatNumber(run.ms)} ms`}
        </span>
      </footer>
    </div>
  );
}

function Results({ run }: { readonly run: Run }): JSX.Element {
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
        return (
          <div class="result">
            <Card title={sql.slice(0, 200)} aside={isPlan ? 'Query plan' : summaryOf(result)}>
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
