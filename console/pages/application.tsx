import type { JSX } from 'preact';
import { useState } from 'preact/hooks';

import {
  type ApplicationOrder,
  type ApplicationReport,
  applicationText,
  copyNotes,
  instanceStateText,
  isReadyStandby,
} from '../../src/base/pure/application-report.ts';
import { fetchJson } from '../api/http.ts';
import type { PageProps } from '../state.ts';
import { Dialog } from '../ui/dialog.tsx';
import { formatNumber } from '../ui/format.ts';
import { Await, Card, Empty, Notice, Table } from '../ui/parts.tsx';
import { useLoad } from '../ui/use-load.ts';

/** An order that waits for its confirmation. Only a move has a `node`. */
interface Asked {
  readonly kind: ApplicationOrder;
  readonly node: string;
}

const TONES: Readonly<Record<string, string>> = {
  serving: 'good',
  ready: '',
  starting: 'warn',
  stopping: 'warn',
  stopped: 'warn',
};

const ORDERS: Readonly<Record<ApplicationOrder, { verb: string; effect: string }>> = {
  move: { verb: 'Move', effect: 'It does not answer until it has started there.' },
  restart: { verb: 'Restart', effect: 'It does not answer until it has started again.' },
  stop: { verb: 'Stop', effect: 'It stays stopped until you start it, also after a failover.' },
  start: { verb: 'Start', effect: 'A command that still runs under quorlite exec is ended.' },
};

/** Shows where the application runs, which nodes could take over, and what is protected. */
export function Application({ session }: PageProps): JSX.Element {
  const loaded = useLoad(
    (signal) => fetchJson<ApplicationReport>('/application', { signal }),
    'poll',
  );
  const [asked, setAsked] = useState<Asked | null>(null);
  const ask = session.permissions.includes('all') ? setAsked : null;
  const close = (): void => {
    setAsked(null);
    loaded.reload();
  };
  return (
    <>
      <Await loaded={loaded}>
        {(report) =>
          report.state === 'none' ? (
            <div class="card">
              <Empty title={applicationText(report)}>
                Start the nodes with <code>quorlite run</code> to protect one.
              </Empty>
            </div>
          ) : (
            <>
              <Warning report={report} />
              <Hosts report={report} ask={ask} />
              <Protection report={report} />
            </>
          )
        }
      </Await>
      {asked !== null && <Confirmation {...asked} onClose={close} />}
    </>
  );
}

function Warning({ report }: { readonly report: ApplicationReport }): JSX.Element | null {
  const { state, nodes } = report;
  if (state === 'down')
    return (
      <Notice tone="bad" title="No node serves the application">
        Its own output is in the log of the node that ran it.
      </Notice>
    );
  if (state !== 'serving' || nodes.some((one) => one.everywhere || isReadyStandby(one)))
    return null;
  return (
    <Notice tone="warn" title="No node is ready to take over">
      If its machine fails, the application stays down.
    </Notice>
  );
}

function Hosts({
  report,
  ask,
}: {
  readonly report: ApplicationReport;
  readonly ask: ((order: Asked) => void) | null;
}): JSX.Element {
  const { state, nodes, unreachable } = report;
  const rows = nodes.map((host) => [
    host.id,
    <span class={`badge ${TONES[instanceStateText(host)] ?? 'bad'}`}>
      {instanceStateText(host)}
    </span>,
    host.version ?? '–',
    formatNumber(host.failures),
    <div class="wrapped">
      {copyNotes(host).map((note) => (
        <p>{note}.</p>
      ))}
    </div>,
    ask && isReadyStandby(host) && !host.everywhere && (
      <button
        aria-label={`Move to ${host.id}`}
        onClick={() => ask({ kind: 'move', node: host.id })}
      >
        Move here
      </button>
    ),
  ]);
  const silent = unreachable.map((id) => [
    id,
    <span class="badge bad">unreachable</span>,
    '–',
    '–',
    '',
    '',
  ]);
  const kinds: readonly ApplicationOrder[] = state === 'stopped' ? ['start'] : ['restart', 'stop'];
  return (
    <Card
      title={applicationText(report)}
      aside={
        ask &&
        kinds.map((kind) => (
          <button onClick={() => ask({ kind, node: '' })}>{ORDERS[kind].verb}</button>
        ))
      }
    >
      <Table
        head={['Node', 'State', 'Installed', 'Failures', 'Notes', '']}
        ids={[...nodes.map(({ id }) => id), ...unreachable]}
        rows={[...rows, ...silent]}
      />
    </Card>
  );
}

function Protection({ report }: { readonly report: ApplicationReport }): JSX.Element {
  const { nodes, databases } = report;
  const host = nodes.find(({ id }) => id === report.node) ?? nodes[0];
  const more = databases.count - databases.names.length;
  const row = (what: string, tone: string, note: string): JSX.Element[] => [
    <div class="wrapped">{what}</div>,
    <span class={`badge ${tone}`}>{tone === 'good' ? 'protected' : 'not protected'}</span>,
    <div class="wrapped">{note}</div>,
  ];
  const rows = [
    ...nodes.flatMap(({ id, unprotected }) =>
      unprotected.map(({ path, reason, remedy }) =>
        row(path, 'bad', `On ${id}, ${reason}. ${remedy}.`),
      ),
    ),
    ...(host?.volumes ?? []).map(({ name, path }) => row(path, 'good', `The volume ${name}`)),
    ...databases.names.map((name) => row(name, 'good', 'A database')),
    ...(more > 0 ? [row(`${formatNumber(more)} more`, 'good', 'Databases')] : []),
    ...(host?.excluded ?? []).map((pattern) => row(pattern, '', 'Named in --exclude')),
    ...(host?.caches ?? []).map((pattern) => row(pattern, '', 'Named in --cache')),
    row('All other files', '', 'They stay on their machine'),
  ];
  return (
    <Card title="Protection">
      <Table head={['Data', 'State', 'Notes']} rows={rows} />
    </Card>
  );
}

function Confirmation({
  kind,
  node,
  onClose,
}: Asked & { readonly onClose: () => void }): JSX.Element {
  const { verb, effect } = ORDERS[kind];
  const query = { node, timeout: '15m' };
  return (
    <Dialog
      title={`${verb} the application${node && ` to ${node}`}`}
      action={verb}
      isDangerous={kind === 'stop'}
      onSubmit={(_form, signal) =>
        fetchJson(`/application/${kind}`, { method: 'POST', query, signal })
      }
      onClose={onClose}
    >
      <p>{effect}</p>
    </Dialog>
  );
}
