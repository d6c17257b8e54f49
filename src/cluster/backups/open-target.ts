import { BucketTarget } from './bucket-target.ts';
import { DirectoryTarget } from './directory-target.ts';
import type { Location } from './plan.ts';
import type { Target } from './target.ts';

/** Creates the backup store for a configured S3 bucket or directory. */
export function openTarget({ place }: Location): Target {
  return place.type === 's3' ? new BucketTarget(place) : new DirectoryTarget(place);
}
