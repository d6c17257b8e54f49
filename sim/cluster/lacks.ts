/** What the archive is known to lack must show: in a restore, and in the lag of its writer. */

import { QuorliteError } from '../../src/base/pure/errors.ts';
import { type Choice, chooseByName } from '../../src/cluster/archive/choose.ts';
import { groupsIn, type Keyed } from '../../src/cluster/archive/holders.ts';
import { groupOf, type Manifest } from '../../src/cluster/archive/manifest.ts';
import { LATEST, timeText } from '../../src/database/history/moment.ts';
import type { Seen, States } from './states.ts';
import type { World } from './world.ts';

/** A writer may count its lag from this much later than a write. */
const LAG_SLACK_MS = 3000;

/** An ended group gives no earlier state without a word, also after its cluster is lost. */
export function checkEndedGroups(world: World, states: States, manifest: Manifest): void {
  for (const group of groupsIn(manifest)) {
    const missing = firstMissing(states, group);
    if (group.endedMs === null || missing === undefined) continue;
    for (const one of [manifest, takenOver(manifest)]) {
      const choice = choiceAt(one, group.name, missing.clockMs);
      const isCut = choice?.archived.key === group.key && choice.span.id === group.spans.at(-1)?.id;
      if (!isCut || missing.clockMs <= choice.span.end.clockMs) continue;
      world.count('archived states judged that lack an entry');
      const what = `${group.key} at ${timeText(missing.clockMs)}`;
      if (choice.warning === null)
        world.violate('archive', `${what} lacks entry ${missing.index} without a warning`);
    }
  }
}

/** A writer that reports `lagMs` has every entry that is older, unless a fault hid it. */
export function checkLag(
  world: World,
  states: States,
  manifest: Manifest,
  { lagMs, isCalmSince }: { readonly lagMs: number; readonly isCalmSince: (ms: number) => boolean },
): void {
  world.count('archive lags judged in calm');
  for (const group of groupsIn(manifest)) {
    const missing = group.ending === null ? firstMissing(states, group) : undefined;
    if (missing === undefined || !isCalmSince(missing.seenMs)) continue;
    const ageMs = Math.round(world.now - missing.seenMs);
    if (ageMs > lagMs + LAG_SLACK_MS)
      world.violate('archive', `the lag is ${lagMs} ms, but ${group.key} is ${ageMs} ms behind`);
  }
}

/** Returns the first changed state that the archive lacks. Idle entries may follow a seal. */
function firstMissing(states: States, { key, spans, begins }: Keyed): Seen | undefined {
  const end = spans.at(-1)?.end.index ?? begins;
  const all = states.ofCluster(key).of(groupOf(key));
  const own = all.findLast(({ index }) => index <= end);
  return all.find(({ index, sum }) => index > end && sum !== own?.sum);
}

/** Returns the manifest as a cluster of release 0.8 would leave it when it takes the log over. */
function takenOver(manifest: Manifest): Manifest {
  const rows = Object.entries(manifest.databases).map(([key, row]) => {
    const isCut = row.ending === null && row.endedMs !== null;
    return [key, isCut ? { ...row, ending: 'cut' as const } : row] as const;
  });
  return { ...manifest, databases: Object.fromEntries(rows) };
}

function choiceAt(manifest: Manifest, name: string, clockMs: number): Choice | null {
  try {
    return chooseByName({ manifest }, name, { ...LATEST, clockMs });
  } catch (error) {
    if (error instanceof QuorliteError) return null;
    throw error;
  }
}
