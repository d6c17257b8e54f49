import { type Finding, judge } from './finding.ts';
import { samplesOf } from './metrics.ts';

/** The first share is that of the alert. A write that does not fit fails before 100 %. */
const PERCENT = { warning: 80, error: 99 };

const ADVICE = 'Delete or exclude files. See quorlite help runbook/QuorliteVolumeFillsUp.md.';

/** Checks each volume that a node has mounted against its nearest limit. */
export function judgeVolumes(metrics: string): readonly Finding[] {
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
