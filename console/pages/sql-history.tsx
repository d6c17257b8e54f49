import type { JSX } from 'preact';
import { useState } from 'preact/hooks';

import type { History } from '../history.ts';
import { Dialog } from '../ui/dialog.tsx';
import { Empty } from '../ui/parts.tsx';

/** The properties of the list of earlier scripts. */
export interface SqlHistoryProps {
  readonly db: string;
  readonly history: History;
  readonly onChoose: (sql: string) => void;
  readonly onClose: () => void;
}

/** Lists the scripts that the user has run on a database, the newest first. */
export function SqlHistory({ db, history, onChoose, onClose }: SqlHistoryProps): JSX.Element {
  const [search, setSearch] = useState('');
  const found = history.scripts.filter(
    (script) => script.db === db && script.sql.toLowerCase().includes(search.toLowerCase()),
  );
  const choose = (sql: string): void => {
    onChoose(sql);
    onClose();
  };
  const clear = (): void => {
    history.clear(db);
    onClose();
  };
  return (
    <Dialog
      title={`History of ${db}`}
      isWide
      onSubmit={() => found[0] && onChoose(found[0].sql)}
      onClose={onClose}
    >
      <input
        type="search"
        placeholder="Search"
        aria-label="Search"
        onInput={(event) => setSearch(event.currentTarget.value)}
      />
      <div class="card history">
        {found.map(({ sql, timeMs, hasFailed }) => (
          <button type="button" onClick={() => choose(sql)}>
            <code>{sql.slice(0, 300)}</code>
            {hasFailed && <span class="badge bad">failed</span>}
            <span class="muted">
              {new Date(timeMs).toLocaleString('en-GB', {
                dateStyle: 'medium',
                timeStyle: 'short',
              })}
            </span>
          </button>
        ))}
        {found.length === 0 && <Empty title="No scripts" />}
      </div>
      <div class="row between">
        <label class="row">
          <input
            type="checkbox"
            disabled={history.isKept === null}
            defaultChecked={history.isKept === true}
            onChange={(event) => history.keep(event.currentTarget.checked)}
          />
          Keep it on this device after the tab is closed
        </label>
        <button type="button" class="plain" onClick={clear}>
          Clear the history
        </button>
      </div>
    </Dialog>
  );
}
