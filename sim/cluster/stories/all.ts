import { SIDECAR_STORIES } from '../../sidecar/scripts.ts';
import { ABSENCE_STORIES } from '../absence/stories.ts';
import { ARCHIVE_STORIES } from '../archive/stories.ts';
import { ATTACH_STORIES } from '../attach/stories.ts';
import { BACKGROUND_STORIES } from '../background/story.ts';
import { BLOB_STORIES } from '../blobs/stories.ts';
import { BRANCH_STORIES } from '../branches/stories.ts';
import { CHECKPOINT_STORIES } from '../checkpoints/stories.ts';
import { CLAIMS_STORIES } from '../claims/stories.ts';
import { CLONE_STORIES } from '../clones/story.ts';
import { CONSISTENT_STORIES } from '../consistent/stories.ts';
import { CROWDED_STORIES } from '../crowded/story.ts';
import { DISK_STORIES } from '../disks/story.ts';
import { FAILOVER_STORIES } from '../failover/stories.ts';
import { FULL_DISK_STORIES } from '../full-disks/stories.ts';
import { JOINT_STORIES } from '../joint/stories.ts';
import { KEEP_FREE_STORIES } from '../keep-free/stories.ts';
import { MANAGE_STORIES } from '../manage/stories.ts';
import { MEMORY_STORIES } from '../memory/stories.ts';
import { RECOVERY_STORIES } from '../recovery/stories.ts';
import { REDUNDANCY_STORIES } from '../redundancy/stories.ts';
import { LAST_COPY_STORIES } from '../renewal/last-copy.ts';
import { RENEWAL_STORIES } from '../renewal/story.ts';
import { RESCUE_STORIES } from '../rescue/stories.ts';
import { SCRUB_STORIES } from '../scrub/stories.ts';
import { SET_BACK_STORIES } from '../set-back/stories.ts';
import { SPACE_STORIES } from '../space/story.ts';
import type { Story } from '../story.ts';
import { SUCCESSION_STORIES } from '../succession/stories.ts';
import { SURVIVAL_STORIES } from '../survival/stories.ts';
import { SURVIVOR_STORIES } from '../survivor/stories.ts';
import { BROWSE_STORY } from '../volume/browse-story.ts';
import { TWO_FAULTS_STORIES } from '../volume/two-faults.ts';
import { APPLICATION_STORIES } from './applications.ts';
import { CLIENT_STORIES } from './clients.ts';
import { ERA_STORIES } from './eras.ts';
import { SCRIPTED_STORIES } from './scripted.ts';
import { TEAM_STORIES } from './teams.ts';
import { VOLUME_STORIES } from './volumes.ts';

/** Every story of whole nodes. */
export const STORIES: readonly Story[] = [
  ...CLIENT_STORIES,
  ...APPLICATION_STORIES,
  ...VOLUME_STORIES,
  ...JOINT_STORIES,
  ...TWO_FAULTS_STORIES,
  ...BLOB_STORIES,
  ...ATTACH_STORIES,
  ...FAILOVER_STORIES,
  ...ERA_STORIES,
  ...RECOVERY_STORIES,
  ...CONSISTENT_STORIES,
  ...SURVIVOR_STORIES,
  ...SET_BACK_STORIES,
  ...BRANCH_STORIES,
  ...ARCHIVE_STORIES,
  BROWSE_STORY,
  ...MANAGE_STORIES,
  ...MEMORY_STORIES,
  ...CLAIMS_STORIES,
  ...RESCUE_STORIES,
  ...KEEP_FREE_STORIES,
  ...FULL_DISK_STORIES,
  ...TEAM_STORIES,
  ...SCRIPTED_STORIES,
  ...BACKGROUND_STORIES,
  ...CLONE_STORIES,
  ...SUCCESSION_STORIES,
  ...CROWDED_STORIES,
  ...DISK_STORIES,
  ...LAST_COPY_STORIES,
  ...RENEWAL_STORIES,
  ...SPACE_STORIES,
  ...SCRUB_STORIES,
  ...CHECKPOINT_STORIES,
  ...SURVIVAL_STORIES,
  ...ABSENCE_STORIES,
  ...REDUNDANCY_STORIES,
  ...SIDECAR_STORIES,
];

/** Returns the story with a name. @throws if there is none */
export function storyNamed(name: string): Story {
  const story = STORIES.find((one) => one.name === name);
  if (story === undefined) throw new RangeError(`There is no story "${name}". See --list.`);
  return story;
}

/** Returns the stories of `--story`: names, or families such as `volume/`, with commas between. */
export function selectStories(text: string): readonly Story[] {
  return text.split(',').flatMap((name) => {
    const family = STORIES.filter((one) => name.endsWith('/') && `${one.name}/`.startsWith(name));
    return family.length > 0 ? family : storyNamed(name);
  });
}
