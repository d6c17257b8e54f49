/** Turns the reports of the nodes' background checks into findings. */

import { capitalized } from '../../cluster/redundancy/advice.ts';
import {
  type DamageReport,
  damageStateOf,
  damageText,
  type ScrubReport,
} from '../../cluster/scrub/report.ts';
import { ofKind } from './causes.ts';
import { type Finding, judge } from './finding.ts';
import type { Observation } from './observe.ts';
import { runbook } from './rules.ts';

const PAGE = 'See quorlite help redundancy.md.';

/** Reports what the nodes could not repair or check. */
export function judgeDamage(seen: readonly Observation[]): Finding[] {
  return judgeEach(seen, ({ damage, problem }) => {
    if (damage.length > 0 || problem === null) return damage.map(findingOf);
    return [judge('files', `The background check ${problem}`, [true, 'warning', PAGE])];
  });
}

/** Reports a check that is off, and repairs, which may announce the failure of a disk. */
export function judgeScrubbing(seen: readonly Observation[]): Finding[] {
  return judgeEach(seen, ({ bytesPerSecond, repairs }) => {
    const findings = [
      judge('files', 'The background check is off, so damage stays unseen', [
        bytesPerSecond === 0,
        'warning',
        `Remove --scrub-rate 0. ${PAGE}`,
      ]),
      ofKind(
        'files-repaired',
        judge('files', `The node has repaired ${repairs} file(s) since its start`, [
          repairs > 0,
          'warning',
          `Check its disk. ${PAGE}`,
        ]),
      ),
    ];
    return findings.filter(({ level }) => level !== 'ok');
  });
}

function judgeEach(
  seen: readonly Observation[],
  judgeOne: (report: ScrubReport) => Finding[],
): Finding[] {
  return seen.flatMap(({ status: { scrub, store } }) =>
    scrub === undefined ? [] : judgeOne(scrub).map((one) => ({ ...one, node: store.node_id })),
  );
}

function findingOf(damage: DamageReport): Finding {
  const state = damageStateOf(damage);
  const level = state === 'lost' ? 'error' : 'warning';
  const message = capitalized(damageText(damage));
  const finding = judge('files', message, [true, level, runbook('DataDamaged')]);
  if (state === 'past' || damage.group === null) return finding;
  return ofKind(state === 'lost' ? 'files-lost' : 'files-damaged', finding);
}
