import { type Finding, judge } from './finding.ts';
import { samplesOf } from './metrics.ts';

/** The first share is that of the alert. A write that does not fit fails before 100 %. */
const PERCENT = { warning: 80, error: 99 };

const ADVICE = 'Delete or exclude files. See quorlite help runbook/QuorliteVolumeFillsUp.md.';

const ROOM_ADVICE = 'Delete files, or enlarge the disks. See quorlite help volume-space.md.';
const DAMAGE_ADVICE = 'Check the disks, and see quorlite help volume-files.md.';

/** With less room, writes are failing or about to. */
const ROOM_BYTES_MIN = 16 * 1_048_576;

/** Checks the limits, the room and the blobs of each volume on a node. */
export function judgeVolumes(metrics: string): readonly Finding[] {
  const full = samplesOf(metrics, 'volume_room_bytes').filter(
    ({ value }) => value < ROOM_BYTES_MIN,
  );
  const lost = samplesOf(metrics, 'volume_lost_blobs').filter(({ value }) => value > 0);
  const repaired = samplesOf(metrics, 'volume_blob_repairs_total').filter(({ value }) => value > 0);
  return [
    ...judgeLimits(metrics),
    ...full.map(({ labels: { volume } }) =>
      judge('volume', `The disks have no room for the volume ${volume}`, [
        true,
        'error',
        ROOM_ADVICE,
      ]),
    ),
    ...lost.map(({ labels: { volume }, value }) =>
      judge('volume', `${value} blob(s) of the volume ${volume} are damaged on all nodes`, [
        true,
        'error',
        DAMAGE_ADVICE,
      ]),
    ),
    ...repaired.map(({ labels: { volume }, value }) =>
      judge('volume', `The node has repaired ${value} part(s) of the volume ${volume}`, [
        true,
        'warning',
        DAMAGE_ADVICE,
      ]),
    ),
  ];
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
