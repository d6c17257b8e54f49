/**
 * All checks of a cluster. The console runs them in a browser, so neither this file nor a rule may
 * load a module of Node.
 */

import type { PlacementReport } from '../../base/pure/placement.ts';
import type { RedundancyReport } from '../../base/pure/redundancy.ts';
import type { NodeInfo } from '../../sdk/remote/administration.ts';
import { judgeApplication, sightApplication } from './application.ts';
import { judgeArchive } from './archive.ts';
import { judgeBackground } from './background.ts';
import { withoutEffects } from './causes.ts';
import { attempt, type Finding, judge } from './finding.ts';
import type { AskJson, Observation } from './observe.ts';
import { judgePlacement, placementSeen } from './placement.ts';
import { judgeRecovery } from './recovery.ts';
import { bestInformed, judgeRedundancy, sightRedundancy } from './redundancy.ts';
import { judgeMembers, judgeNode, judgeQuorum, judgeSettings, judgeSidecar } from './rules.ts';
import { judgeDamage, judgeScrubbing } from './scrub.ts';
import { judgeCommands } from './volume-commands.ts';
import { judgeHolders } from './volumes.ts';

/** How the checks reach a cluster. */
export interface ExaminedCluster {
  readonly members: readonly NodeInfo[];
  readonly json: AskJson;
  readonly observe: (member: NodeInfo) => Promise<Observation>;
  /** What to do if `observe` fails. */
  readonly advice: string;
}

/** What `quorlite doctor cluster` finds, and what it has seen. */
export interface Examination {
  readonly findings: readonly Finding[];
  readonly seen: readonly Observation[];
  readonly redundancy: RedundancyReport | null;
}

const PLACEMENT_MS = 3000;

/** A member that takes longer to describe its copies counts as silent. */
const COPIES_MS = 5000;

/** Checks the cluster, and each member that it reaches. */
export async function examine(source: ExaminedCluster): Promise<Examination> {
  const members = source.members.toSorted((a, b) => a.id.localeCompare(b.id));
  const seen: Observation[] = [];
  const asked = sightRedundancy(source.json, COPIES_MS);
  const each = members
    .filter(({ reachable }) => reachable)
    .map(async (member) => {
      const findings = await checkMember(member, source, (one) => seen.push(one));
      return findings.map((finding) => ({ ...finding, node: member.id }));
    });
  const findings = (await Promise.all(each)).flat();
  const sighting = bestInformed(await asked, seen);
  const redundancy = sighting.kind === 'seen' ? sighting.report : null;
  const all = [
    judgeQuorum(members),
    ...judgeRedundancy(sighting),
    ...judgeMembers(members, redundancy),
    ...judgeSettings(seen),
    ...judgeArchive(seen),
    ...judgeBackground(seen),
    ...judgeDamage(seen),
    ...judgeRecovery(seen),
    ...judgeScrubbing(seen),
    ...judgeHolders(seen),
    ...judgeCommands(seen),
    ...(await checkPlacement(source.json, seen)),
    ...judgeApplication(await sightApplication(source.json, seen), seen),
    ...findings,
  ];
  return { findings: withoutEffects(all), seen, redundancy };
}

/** The report needs a leader. Without one, the metrics still count the lacking copies. */
async function checkPlacement(
  json: AskJson,
  seen: readonly Observation[],
): Promise<readonly Finding[]> {
  const counts = placementSeen(seen);
  if (counts === null) return [];
  const report = await json('/placement', PLACEMENT_MS).catch(() => null);
  return judgePlacement((report as PlacementReport | null) ?? { ...counts, problems: [] });
}

function checkMember(
  member: NodeInfo,
  { members, observe, advice }: ExaminedCluster,
  onObserved: (observation: Observation) => void,
): Promise<readonly Finding[]> {
  return attempt({ level: 'warning', check: 'address', advice }, async () => {
    if (member.url === '')
      return [
        judge('address', 'The node has HTTP disabled', [
          true,
          'unknown',
          'Enable HTTP so that this node can be checked.',
        ]),
      ];
    const observation = await observe(member);
    onObserved(observation);
    const down = members.filter(({ reachable }) => !reachable).length;
    return [...judgeNode(observation, down), ...judgeSidecar(observation.status.sidecar)];
  });
}
