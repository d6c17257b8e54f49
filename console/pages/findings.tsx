import type { JSX } from 'preact';
import { useState } from 'preact/hooks';

import type { Finding } from '../../src/cli/doctor/finding.ts';
import { dismissLoss } from '../api/findings.ts';
import { Dialog } from '../ui/dialog.tsx';
import { formatCount } from '../ui/format.ts';
import { Card } from '../ui/parts.tsx';

const TONES = { error: 'bad', warning: 'warn', unknown: '', ok: 'good' };

interface FindingsProps {
  readonly findings: readonly Finding[];
  readonly mayDismiss: boolean;
  readonly onDismissed: () => void;
}

interface ListProps {
  readonly findings: readonly Finding[];
  /** With null, a stored loss has no button. */
  readonly onDismiss: ((loss: Loss) => void) | null;
}

type Loss = Required<Pick<Finding, 'id' | 'message'>>;

/** Shows the errors and the warnings of `doctor`, and its other findings on request. */
export function Findings({ findings, mayDismiss, onDismissed }: FindingsProps): JSX.Element {
  const {
    error = [],
    warning = [],
    unknown = [],
    ok = [],
  } = Object.groupBy(findings, ({ level }) => level);
  const [isOpen, setOpen] = useState(false);
  const [loss, setLoss] = useState<Loss | null>(null);
  const title = Object.entries({ error, warning })
    .filter(([, { length }]) => length > 0)
    .map(([noun, { length }]) => formatCount(length, noun))
    .join(' and ');
  return (
    <Card title={title || 'No problem found'} aside={<code>quorlite doctor cluster</code>}>
      {title !== '' && (
        <FindingList findings={[...error, ...warning]} onDismiss={mayDismiss ? setLoss : null} />
      )}
      <details class="passed" onToggle={(event) => setOpen(event.currentTarget.open)}>
        <summary>
          {formatCount(ok.length, 'check')} passed
          {unknown.length > 0 && `, and ${unknown.length} could not run`}
        </summary>
        {isOpen && <FindingList findings={[...unknown, ...ok]} onDismiss={null} />}
      </details>
      {loss !== null && (
        <Dialog
          title="Dismiss this loss"
          action="Dismiss"
          onSubmit={(_form, signal) => dismissLoss(loss.id, signal).then(onDismissed)}
          onClose={() => setLoss(null)}
        >
          <p>{loss.message}.</p>
          <p class="muted">No node will report it again. This brings no data back.</p>
        </Dialog>
      )}
    </Card>
  );
}

/** A finding that several nodes have takes one line. */
function FindingList({ findings, onDismiss }: ListProps): JSX.Element {
  const alike = Map.groupBy(findings, ({ level, message, advice }) =>
    [level, message, advice].join(),
  );
  const items = [...alike.values()].map((all) => {
    const { level, message, advice, id } = all[0] as Finding;
    const nodes = all.flatMap(({ node }) => node ?? []).join(', ');
    return (
      <li>
        <span class={`badge ${TONES[level]}`}>{level}</span>
        <div>
          <p>
            {nodes !== '' && <strong>{nodes}: </strong>}
            {message}
          </p>
          {advice !== null && <p class="muted">{advice}</p>}
          {id !== undefined && onDismiss !== null && (
            <button onClick={() => onDismiss({ id, message })}>Dismiss</button>
          )}
        </div>
      </li>
    );
  });
  return <ul class="findings">{items}</ul>;
}
