import type { JSX } from 'preact';
import { useState } from 'preact/hooks';

import { rowsSetIn } from '../../../src/sqlite/request/volume-settings.ts';
import { claimLabel } from '../../../src/volume/core/claim-name.ts';
import type { VolumeStatus } from '../../../src/volume/service/reports.ts';
import { fetchFiles, fetchVolumes } from '../../api/volumes.ts';
import { volumeLink, type VolumeRoute, volumeRouteOf } from '../../route.ts';
import type { PageProps } from '../../state.ts';
import { formatCount, formatDate } from '../../ui/format.ts';
import { Await, Empty, Failure } from '../../ui/parts.tsx';
import { REBUILD, SURVEY, useLoad, useSettled } from '../../ui/use-load.ts';
import { FilesCard } from './files.tsx';
import { sizeText, VolumeList, VolumeState } from './list.tsx';
import { type AskedRestore, RestoreDialog } from './restore.tsx';
import { TimeCard } from './time-card.tsx';

/** The list of volumes, or the page of the volume in the address. */
export function Volumes(props: PageProps): JSX.Element {
  const route = volumeRouteOf(location.hash);
  const loaded = useLoad(fetchVolumes, '', SURVEY);
  // A failed poll must not close a dialog, or end a download.
  if (loaded.value === null) return <Await loaded={loaded}>{() => <div />}</Await>;
  const { volumes } = loaded.value;
  const status = volumes.find(({ volume }) => volume === route.volume);
  if (status === undefined)
    return (
      <>
        <Failure error={loaded.error} />
        {(route.volume !== '' || volumes.length === 0) && (
          <div class="card">
            <Empty title={`The cluster has no volume ${route.volume}`}>
              Make one with <code>quorlite run --volume</code> or{' '}
              <code>quorlite volume create</code>.
            </Empty>
          </div>
        )}
        {volumes.length > 0 && <VolumeList volumes={volumes} />}
      </>
    );
  const { volume, usage, historyFrom, claim } = status;
  // The size shows its limit.
  const settings = rowsSetIn({ ...status, maxBytes: null });
  const siblings = volumes.filter((one) =>
    status.kind === 'application'
      ? one !== status && one.kind === 'application'
      : status.heldWith?.includes(one.volume) === true,
  );
  const obstacle = obstacleOf(status, props);
  return (
    <>
      <Failure error={loaded.error} />
      <section class="card strip">
        <h2>{volume}</h2>
        <VolumeState status={status} />
        <span class="muted">
          {claim && `Claim ${claimLabel(claim)}. `}
          {usage !== null && `${sizeText(status)} in ${formatCount(usage.inodes, 'file')}. `}
          {historyFrom !== null && `History from ${formatDate(historyFrom)}.`}
          {settings.map(
            ({ name, label, type }) =>
              ` ${label}: ${type.toText(status[name]).replaceAll(',', ', ')}.`,
          )}
        </span>
      </section>
      {obstacle === null ? (
        <Contents
          key={volume}
          route={route}
          status={status}
          siblings={siblings.map((one) => one.volume)}
        />
      ) : (
        <div class="card">{obstacle}</div>
      )}
    </>
  );
}

/** Says why this node would not show the files to this user. */
function obstacleOf({ state }: VolumeStatus, { session, cluster }: PageProps): JSX.Element | null {
  if (!session.permissions.includes('all'))
    return (
      <Empty title="You do not have access to the files">
        {session.asksUsers
          ? 'Browsing and restoring need the permission "all".'
          : 'Without users, only root and the Unix user of the node may read a volume.'}
      </Empty>
    );
  if (cluster?.members.some(({ id, witness }) => witness && id === cluster.status.store.node_id))
    return <Empty title="A witness stores no files">Open the console of another node.</Empty>;
  return state === 'unfinished' ? <Empty title="The volume is not filled yet" /> : null;
}

function Contents({
  route,
  status,
  siblings,
}: {
  readonly route: VolumeRoute;
  readonly status: VolumeStatus;
  readonly siblings: readonly string[];
}): JSX.Element {
  const [asked, setAsked] = useState<AskedRestore | null>(null);
  const [messages, setMessages] = useState<readonly string[]>([]);
  // The node rebuilds each moment, so those that a held key passes are not asked for.
  const settled = useSettled(route.at);
  const isSettled = route.at === '' || route.at === settled;
  const tryMoment = async (signal: AbortSignal): Promise<string | null> => {
    if (settled === '') return null;
    await fetchFiles({ ...route, at: settled, path: '' }, { after: '', prefix: '' }, signal);
    return settled;
  };
  const kept = useLoad(tryMoment, settled, REBUILD);
  const isInHistory =
    status.historyFrom !== null && Date.parse(route.at) >= Date.parse(status.historyFrom);
  const onDone = (message: string): void => {
    setMessages([...messages, message]);
    location.assign(volumeLink({ volume: route.volume }));
  };
  return (
    <>
      {messages.length > 0 && (
        <div class="notice good" role="status">
          {messages.at(-1)}
        </div>
      )}
      <div class="stack" key={messages.length}>
        <TimeCard
          siblings={siblings}
          route={route}
          mayRestore={isInHistory && kept.value === route.at}
          onAsk={setAsked}
        />
        {isSettled ? (
          <FilesCard key={route.path} route={route} />
        ) : (
          <div class="card empty">Loading…</div>
        )}
      </div>
      {asked !== null && (
        <RestoreDialog {...asked} status={status} onDone={onDone} onClose={() => setAsked(null)} />
      )}
    </>
  );
}
