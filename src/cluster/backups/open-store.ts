import path from 'node:path';

import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import { BucketStore } from '../objects/bucket-store.ts';
import { DirectoryStore } from '../objects/directory-store.ts';
import type { ObjectStore } from '../objects/object-store.ts';
import type { Location } from './plan.ts';

/** How often each request to a bucket is sent. The pauses in between add up to 11 s. */
const ATTEMPTS = 8;

/** Opens the bucket or the directory of backups, without any request. `signal` ends all. */
export function openBackupStore(place: Location['place'], signal: AbortSignal): ObjectStore {
  if (place.type === 's3')
    return new BucketStore(place, { prefix: '', attempts: ATTEMPTS, signal });
  const directory = path.resolve(place.directory);
  return new DirectoryStore(directory, { place: directory, clock: SYSTEM_CLOCK, signal });
}
