/** Deliberate bugs, which show that runs of whole nodes find real ones. Each edits the source. */

import { ABSENCE_BUGS } from './absence/bugs.ts';
import { APPLICATION_BUGS } from './application-bugs.ts';
import { DAMAGED_ARCHIVE_BUGS } from './archive/bugs.ts';
import { ATTACH_BUGS } from './attach/bugs.ts';
import { BACKGROUND_BUGS } from './background/bugs.ts';
import { BLOB_BUGS } from './blobs/bugs.ts';
import { ROOM_BUGS } from './blobs/room-bugs.ts';
import { BRANCH_BUGS } from './branches/bugs.ts';
import type { Bug } from './bug.ts';
import { CHECKPOINT_BUGS } from './checkpoints/bugs.ts';
import { CLAIMS_BUGS } from './claims/bugs.ts';
import { CLONE_BUGS } from './clones/bugs.ts';
import { CONSISTENT_BUGS } from './consistent/bugs.ts';
import { DATABASE_BUGS } from './database-bugs.ts';
import { DISK_BUGS } from './disks/bugs.ts';
import { ERA_BUGS } from './eras/bugs.ts';
import { FACT_BUGS } from './fact-bugs.ts';
import { FAILOVER_BUGS } from './failover/bugs.ts';
import { FULL_DISK_BUGS } from './full-disks/bugs.ts';
import { HISTORY_BUGS } from './history-bugs.ts';
import { JOINT_BUGS } from './joint/bugs.ts';
import { KEEP_FREE_BUGS } from './keep-free/bugs.ts';
import { LIFECYCLE_BUGS } from './lifecycle/bugs.ts';
import { LOSS_BUGS } from './losses/bugs.ts';
import { MANAGE_BUGS } from './manage/bugs.ts';
import { MEMORY_BUGS } from './memory/bugs.ts';
import { PROBLEM_BUGS } from './problems/bugs.ts';
import { RECOVERY_BUGS } from './recovery/bugs.ts';
import { REDUNDANCY_BUGS } from './redundancy/bugs.ts';
import { RENEWAL_BUGS } from './renewal/bugs.ts';
import { RESCUE_BUGS } from './rescue/bugs.ts';
import { SCRUB_BUGS } from './scrub/bugs.ts';
import { SET_BACK_BUGS } from './set-back/bugs.ts';
import { SPACE_BUGS } from './space/bugs.ts';
import { SUCCESSION_BUGS } from './succession/bugs.ts';
import { WITNESS_BUGS } from './survival/witness-bugs.ts';
import { SURVIVOR_BUGS } from './survivor/bugs.ts';
import { TEAM_BUGS } from './teams/bugs.ts';
import { VOLUME_BUGS } from './volume/bugs.ts';
import { FSYNC_BUGS } from './volume/fsync-bugs.ts';
import { LARGE_COMMIT_BUGS } from './volume/large-bugs.ts';
import { VOLUME_PAST_BUGS } from './volume/past-bugs.ts';
import { WHOLE_COPY_BUGS } from './volume/whole-bugs.ts';

/** The bugs, by name. */
export const BUGS: Readonly<Record<string, Bug>> = {
  ...DATABASE_BUGS,
  ...FACT_BUGS,
  ...HISTORY_BUGS,
  ...BACKGROUND_BUGS,
  ...ERA_BUGS,
  ...RECOVERY_BUGS,
  ...CONSISTENT_BUGS,
  ...SURVIVOR_BUGS,
  ...SET_BACK_BUGS,
  ...BRANCH_BUGS,
  ...DAMAGED_ARCHIVE_BUGS,
  ...SPACE_BUGS,
  ...PROBLEM_BUGS,
  ...REDUNDANCY_BUGS,
  ...TEAM_BUGS,
  ...WITNESS_BUGS,
  ...ABSENCE_BUGS,
  ...RENEWAL_BUGS,
  ...VOLUME_BUGS,
  ...FSYNC_BUGS,
  ...JOINT_BUGS,
  ...VOLUME_PAST_BUGS,
  ...ROOM_BUGS,
  ...BLOB_BUGS,
  ...SCRUB_BUGS,
  ...CHECKPOINT_BUGS,
  ...WHOLE_COPY_BUGS,
  ...LARGE_COMMIT_BUGS,
  ...CLONE_BUGS,
  ...SUCCESSION_BUGS,
  ...APPLICATION_BUGS,
  ...ATTACH_BUGS,
  ...DISK_BUGS,
  ...LIFECYCLE_BUGS,
  ...FAILOVER_BUGS,
  ...MANAGE_BUGS,
  ...MEMORY_BUGS,
  ...CLAIMS_BUGS,
  ...LOSS_BUGS,
  ...RESCUE_BUGS,
  ...KEEP_FREE_BUGS,
  ...FULL_DISK_BUGS,
};
