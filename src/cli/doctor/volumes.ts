import { ofKind } from './causes.ts';
import { type Finding, judge } from './finding.ts';
import { samplesOf } from './metrics.ts';
import type { Observation } from './observe.ts';

/** The first share is that of the alert. A write that does not fit fails before 100 %. */
const PERCENT = { warning: 80, error: 99 };

const ADVICE = 'Delete or exclude files. See quorlite help runbook/QuorliteVolumeFillsUp.md.';

const ROOM_ADVICE = 'Delete files, or enlarge the disks. See quorlite help volume-space.md.';
const DAMAGE_ADVICE = 'Check the disks, and see quorlite help file-system.md.';

/** With less room, writes are failing or about to. */
const ROOM_BYTES_MIN = 16 * 1_048_576;

/** Checks the limits, the room and the blobs of each volume on a node. */
export function judgeVolumes(metrics: string): readonly Finding[] {
  const full = samplesOf(metrics, 'volume_room_bytes').filter(
    ({ value }) => value < ROOM_BYTES_MIN,
  );
  // A node with the background check names the files instead.
  const isScrubbed = metrics.includes('quorlite_scrub_damaged');
  const lost = samplesOf(metrics, 'volume_lost_blobs').filter(
    ({ value }) => value > 0 && !isScrubbed,
  );
  const repaired = samplesOf(metrics, 'volume_blob_repairs_total').filter(({ value }) => value > 0);
  return [
    ...judgeLimits(metrics),
    ...judgeHostNames(metrics),
    ...full.map(({ labels: { volume } }) =>
      ofKind(
        'volume-full',
        judge('volume', `The disks have no room for the volume ${volume}`, [
          true,
          'error',
          ROOM_ADVICE,
        ]),
      ),
    ),
    ...lost.map(({ labels: { volume }, value }) =>
      ofKind(
        'files-lost',
        judge('volume', `${value} blob(s) of the volume ${volume} are damaged on all nodes`, [
          true,
          'error',
          DAMAGE_ADVICE,
        ]),
      ),
    ),
    ...repaired.map(({ labels: { volume }, value }) =>
      ofKind(
        'blobs-repaired',
        judge('volume', `The node has repaired ${value} part(s) of the volume ${volume}`, [
          true,
          'warning',
          DAMAGE_ADVICE,
        ]),
      ),
    ),
  ];
}

/** A volume, by the metrics of the nodes that answer. */
export interface VolumeSighting {
  readonly volume: string;
  /** `NAMESPACE/CLAIM`, in Kubernetes. */
  readonly claim?: string;
  readonly state: 'mounted' | 'unmounted' | 'lost';
}

/** A node that is cut off has an old catalog, so most of those that answer decide on a loss. */
export function sightVolumes(seen: readonly Pick<Observation, 'metrics'>[]): VolumeSighting[] {
  const metrics = seen.map((one) => one.metrics).join('\n');
  const mounts = samplesOf(metrics, 'volume_mounted').filter(({ value }) => value === 1);
  const losses = samplesOf(metrics, 'volume_holder_lost');
  const byVolume = Map.groupBy(losses, ({ labels }) => String(labels['volume']));
  const claims = samplesOf(metrics, 'volume_claim_info');
  return [...byVolume].map(([volume, all]) => {
    const claim = claims.find(({ labels }) => labels['volume'] === volume)?.labels['claim'];
    const names = { volume, ...(claim !== undefined && { claim }) };
    if (2 * all.filter(({ value }) => value === 1).length > all.length)
      return { ...names, state: 'lost' };
    const isMounted = mounts.some(({ labels }) => labels['volume'] === volume);
    return { ...names, state: isMounted ? 'mounted' : 'unmounted' };
  });
}

/** Reports the volumes whose applications have not failed over. */
export function judgeHolders(seen: readonly Pick<Observation, 'metrics'>[]): Finding[] {
  const lost = sightVolumes(seen).filter(({ state }) => state === 'lost');
  return lost.map(({ volume, claim }) =>
    judge('volume', `The holder of the volume ${volume} was lost, and no node has taken over`, [
      true,
      'error',
      (claim === undefined ? 'Start its application on any node' : `Check the pods of ${claim}`) +
        '. See quorlite help runbook/QuorliteVolumeHolderLost.md.',
    ]),
  );
}

/** Under `run`, the application's own warnings have this. */
function judgeHostNames(metrics: string): readonly Finding[] {
  const tied = samplesOf(metrics, 'volume_tied_to_host').filter(({ value }) => value === 1);
  return tied.map(({ labels: { volume } }) =>
    judge('volume', `A file of the volume ${volume} has the host name, which a failover changes`, [
      true,
      'warning',
      `Use a container with a fixed host name. For the file, run quorlite volume status ${volume}.`,
    ]),
  );
}

/** Checks each volume that a node has mounted against its nearest limit. */
function judgeLimits(metrics: string): readonly Finding[] {
  const limits = samplesOf(metrics, 'volume_limit');
  const shares = samplesOf(metrics, 'volume_used').flatMap(
    ({ labels: { volume, resource }, value }) =>
      limits
        .filter(({ labels }) => labels['volume'] === volume && labels['resource'] === resource)
        .map((limit) => ({ volume, resource, percent: Math.floor((100 * value) / limit.value) })),
  );
  return [...Map.groupBy(shares, ({ volume }) => volume)].map(([volume, all]) => {
    const { resource, percent } = all.reduce((a, b) => (b.percent > a.percent ? b : a));
    return judge(
      'volume',
      `The volume ${volume} is at ${percent} % of its limit on ${resource}`,
      // Further SQLite files are stored as bytes, so no call fails.
      [
        all.some((one) => one.percent >= PERCENT.error && one.resource !== 'databases'),
        'error',
        ADVICE,
      ],
      [percent >= PERCENT.warning, 'warning', ADVICE],
    );
  });
}
