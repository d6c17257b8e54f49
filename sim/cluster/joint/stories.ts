/** The stories of batches that span the databases and files of a volume. */

import { storyOf } from '../blobs/stories.ts';
import { voters } from '../draw-plan.ts';
import type { Plan } from '../plan.ts';
import type { Story } from '../story.ts';
import {
  commitAfterBatch,
  copyHalfBatch,
  failOver,
  loadFile,
  recoverHalfBatch,
  recoverLaggard,
  recoverUnproven,
  restoreCluster,
  restoreHalfBatch,
  restoreMetadata,
  stageAfterBatch,
  stallFirstCommit,
} from './scripts.ts';

const THREE: Partial<Plan> = { roles: voters(3), durability: 'fsync' };
const ALONE: Partial<Plan> = { ...THREE, roles: voters(1) };
const WITNESSED: Partial<Plan> = { ...THREE, roles: ['voter', 'voter', 'witness'] };
/** The bucket of a scripted plan does not fail. */
const ARCHIVED: Partial<Plan> = { hasArchive: true, retentionMs: 3_600_000, isScripted: true };

/** Each has a script, and no fault by chance. */
export const JOINT_STORIES: readonly Story[] = [
  storyOf('joint/failover', failOver, THREE, { recoveries: 3 }),
  storyOf('joint/witness', failOver, WITNESSED, { losses: 3 }),
  storyOf('joint/later-commit', commitAfterBatch, ALONE, { recoveries: 1 }),
  storyOf('joint/later-staging', stageAfterBatch, ALONE, { hasLargeCommits: true }),
  storyOf('joint/slow-database', stallFirstCommit, { roles: voters(1), proxy: 'gate' }),
  storyOf('joint/copies', copyHalfBatch, ALONE, ARCHIVED),
  storyOf('joint/restores', restoreHalfBatch, ALONE),
  storyOf('joint/restored-cluster', restoreCluster, ALONE, ARCHIVED),
  storyOf('joint/recovery', recoverHalfBatch, THREE),
  storyOf('joint/laggard', recoverLaggard, THREE),
  storyOf('joint/unproven', recoverUnproven, THREE),
  storyOf('joint/loaded-file', loadFile, ALONE),
  storyOf('joint/restored-metadata', restoreMetadata, ALONE),
];
