/** The stories of disks that fill up to their last byte. `scene.ts` states the promise. */

import type { Draw } from '../../common/random.ts';
import type { AttachScene } from '../attach/scene.ts';
import { storyOf as attachStoryOf } from '../attach/stories.ts';
import { voters } from '../draw-plan.ts';
import type { Plan } from '../plan.ts';
import type { PlanChanges, Story } from '../story.ts';
import { restartOnPinnedLog } from './pinned-log.ts';
import { fillAtRandom } from './random.ts';
import { FullScene } from './scene.ts';
import {
  fillFollower,
  fillMajority,
  fillWitness,
  leaveFollowerBehind,
  loseLeaderMeanwhile,
  outgrowCatalog,
  outgrowFollower,
  restartWithoutRoom,
  takeRoomMidway,
} from './scripts.ts';

/** The weights of a byte; see `SharedDisk`. With 1, the node's own figures are exact. */
const EXACT = 1;
const HEAVY = 32;

const WITNESSED: Partial<Plan> = { roles: [...voters(2), 'witness'] };

/** The leader keeps all entries that a follower lacks, so it needs to send no snapshot. */
const LONG_LOGS: Partial<Plan> = { trailingBytes: 8_000_000, missedBytesMax: 10_000_000 };

/**
 * As on a real node with several databases, the journal's files are full before a log is due, and
 * the catalog's log takes little of a file.
 */
const RARE_COMPACTIONS: Partial<Plan> = { compactBytes: 4_000_000, segmentBytes: 262_144 };

/** A recovery judges the node's disk, on which only the pin keeps an earlier state. */
const RECOVERED: Partial<Plan> = { recoveries: 1, historyBytesMax: 0, losses: 0 };

/** The journal's reserve then admits more changes than the memory holds. */
const FEW_PAGES: Partial<Plan> = { pageMemoryBytes: 131_072 };

const ROUTES = ['sql', 'volume'] as const;

/** The random stories, and the scripts. */
export const FULL_DISK_STORIES: readonly Story[] = [
  { ...storyOf('full-disks', EXACT, fillAtRandom), weight: 9 },
  { ...storyOf('full-disks/heavy', HEAVY, fillAtRandom), weight: 9 },
  { ...storyOf('full-disks/witness', EXACT, fillAtRandom, WITNESSED), weight: 5 },
  { ...storyOf('full-disks/heavy-witness', HEAVY, fillAtRandom, WITNESSED), weight: 5 },
  ...ROUTES.flatMap((route) => [
    storyOf(`full-disks/tight-${route}`, HEAVY, (scene) => outgrowFollower(scene, route)),
    storyOf(`full-disks/behind-${route}`, HEAVY, (scene) => leaveFollowerBehind(scene, route)),
    ...(['leader', 'all'] as const).map((from) =>
      storyOf(`full-disks/${from}-${route}`, EXACT, (scene) =>
        takeRoomMidway(scene, { route, from }),
      ),
    ),
  ]),
  storyOf(
    'full-disks/behind-witness',
    HEAVY,
    (scene) => leaveFollowerBehind(scene, 'sql'),
    WITNESSED,
  ),
  storyOf('full-disks/unapplied', EXACT, (scene) => leaveFollowerBehind(scene, 'volume')),
  storyOf(
    'full-disks/unapplied-witness',
    EXACT,
    (scene) => leaveFollowerBehind(scene, 'sql'),
    WITNESSED,
  ),
  storyOf('full-disks/lone-witness', EXACT, fillWitness, WITNESSED, RARE_COMPACTIONS),
  storyOf('full-disks/lost-leader', HEAVY, loseLeaderMeanwhile),
  storyOf('full-disks/small-writes', HEAVY, fillMajority),
  storyOf('full-disks/own-data', EXACT, fillFollower, LONG_LOGS),
  storyOf('full-disks/catalog', EXACT, outgrowCatalog, FEW_PAGES),
  storyOf('full-disks/restart', EXACT, restartWithoutRoom),
  ...(['metadata', 'file'] as const).map((saved) =>
    storyOf(
      `full-disks/pinned-${saved}`,
      EXACT,
      (one) => restartOnPinnedLog(one, saved),
      RECOVERED,
    ),
  ),
];

function storyOf(
  name: string,
  weight: number,
  tell: (scene: FullScene) => Promise<void>,
  ...changes: readonly PlanChanges[]
): Story {
  const script = async (steps: AttachScene): Promise<void> => {
    const scene = new FullScene(steps, weight);
    await scene.prepare();
    await tell(scene);
  };
  return attachStoryOf(name, script, drawSmallNodes, ...changes);
}

/** The logs and the memory are small beside a large commit, as those of a real node are. */
function drawSmallNodes(draw: Draw): Partial<Plan> {
  return {
    workMs: 4000,
    thinkMs: 200,
    skipsViews: true,
    memory: { logs: 524_288, pages: draw.pick([262_144, 524_288]) },
    compactBytes: draw.pick([65_536, 262_144]),
    trailingBytes: draw.pick([0, 65_536]),
    missedBytesMax: draw.pick([0, 10_000_000]),
  };
}
