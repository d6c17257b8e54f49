import { type Finding, judge } from './finding.ts';
import type { Observation } from './observe.ts';

const ADVICE = 'Check that data. See "What it reports" in: quorlite help recovery.md';

/** Reports what a recent recovery has taken back, or left incomplete. */
export function judgeRecovery(seen: readonly Observation[]): Finding[] {
  const losses = new Set(seen.flatMap(({ status }) => status.recovery_losses ?? []));
  return [...losses].map((loss) => judge('recovery', loss, [true, 'warning', ADVICE]));
}
