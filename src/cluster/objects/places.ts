import type { GivenService } from './s3-service.ts';

/** A bucket of an S3-compatible service, with its credentials. */
export interface BucketPlace extends GivenService {
  readonly type: 's3';
  /** If empty, AWS's providers find the credentials. */
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
  readonly bucket: string;
  /** Put the bucket name in the URL's path instead of its host name. */
  readonly forcePathStyle: boolean;
}

/** A directory, which may be shared with other machines. */
export interface DirectoryPlace {
  readonly type: 'file';
  readonly directory: string;
}
