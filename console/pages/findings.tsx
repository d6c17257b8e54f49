import type { JSX } from 'preact';
import { useState } from 'preact/hooks';

import type { Finding } from '../../src/cli/doctor/finding.ts';
import { formatCount } from '../ui/format.ts';
import { Card } from '../ui/parts.tsx';

const TONES = { error: 'bad', warning: 'warn', unknown: '', ok: 'good' };

/** Shows the errors and the warnings of `doctor`, and its other findings on request. */
export function Findings({ findings }: { readonly findings: readonly Finding[] }): JSX.Element {
  const {
    error = [],
    warning = [],
    unknown = [],
    ok = [],
  } = Object.groupBy(findings, ({ level }) => level);
  const [isOpen, setOpen] = useState(false);
  const title = Object.entries({ error, warning })
    .filter(([, { length }]) => length > 0)
    .map(([noun, { length }]) => formatCount(length, noun))
    .join(' and ');
  return (
    <Card title={title || 'No problem found'} aside={<code>quorlite doctor cluster</code>}>
      {title !== '' && <FindingList findings={[...error, ...warning]} />}
      <details class="passed" onToggle={(event) => setOpen(event.currentTarget.open)}>
        <summary>
          {formatCount(ok.length, 'check')} passed
          {unknown.length > 0 && `, and ${unknown.length} could not run`}
        </summary>
        {isOpen && <FindingList findings={[...unknown, ...ok]} />}
      </details>
    </Card>
  );
}

/** A finding that several nodes have takes one line. */
function FindingList({ findings }: { readonly findings: readonly Finding[] }): JSX.Element {
  const alike = Map.groupBy(findings, ({ level, message, advice }) =>
    [level, message, advice].join(),
  );
  const items = [...alike.values()].map((all) => {
    const { level, message, advice } = all[0] as Finding;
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
        </div>
      </li>
    );
  });
  return <ul class="findings">{items}</ul>;
}
