import type { JSX } from 'preact';

import { claimLabel } from '../../../src/volume/core/claim-name.ts';
import type { VolumeStatus } from '../../../src/volume/service/reports.ts';
import { volumeLink } from '../../route.ts';
import { formatBytes, formatDate, formatNumber } from '../../ui/format.ts';
import { Card, Table } from '../../ui/parts.tsx';

/** A table of volumes, with links to their pages. */
export function VolumeList({
  volumes,
}: {
  readonly volumes: readonly VolumeStatus[];
}): JSX.Element {
  const rows = volumes.map((one) => [
    <a href={volumeLink({ volume: one.volume })}>{one.volume}</a>,
    <VolumeState status={one} />,
    kindText(one),
    sizeText(one),
    one.usage === null ? '–' : formatNumber(one.usage.inodes),
    one.historyFrom === null ? '–' : formatDate(one.historyFrom),
  ]);
  return (
    <Card title="Volumes">
      <Table
        head={['Volume', 'State', 'Kind', 'Size', 'Files', 'History from']}
        rows={rows}
        ids={volumes.map(({ volume }) => volume)}
      />
    </Card>
  );
}

/** Says where a volume is in use. */
export function VolumeState({ status }: { readonly status: VolumeStatus }): JSX.Element {
  const { state, holder, mount } = status;
  if (state === 'lost') return <span class="badge bad">holder lost</span>;
  if (state === 'unfinished') return <span class="badge warn">unfinished</span>;
  if (mount !== null) return <span class="badge good">mounted on {mount.node}</span>;
  return <span class="badge">{holder === null ? 'not mounted' : `held by ${holder}`}</span>;
}

/** Returns the size of a volume, and its limit if it has one. */
export function sizeText({ sizeBytes, maxBytes }: VolumeStatus): string {
  const size = formatBytes(sizeBytes ?? undefined);
  return maxBytes === null ? size : `${size} of ${formatBytes(maxBytes)}`;
}

function kindText({ kind, claim }: VolumeStatus): string {
  if (claim) return `Claim ${claimLabel(claim)}`;
  return kind === 'attached' ? 'Attached' : 'Application';
}
