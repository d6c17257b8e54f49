import { type Environment, Fields } from '../../base/pure/fields.ts';
import { readSettingsFile } from '../../base/system/settings-file.ts';
import type { BucketPlace, DirectoryPlace } from '../objects/places.ts';
import {
  awsEndpointOf,
  DEFAULT_REGION,
  ENDPOINT_FORM,
  type GivenService,
  parseEndpoint,
  withVariables,
} from '../objects/s3-service.ts';

/** The storage location and name of a backup. */
export interface Location {
  readonly place: BucketPlace | DirectoryPlace;
  readonly name: string;
}

/** The parsed configuration of automatic backups. */
export interface BackupPlan extends Location {
  readonly intervalMs: number;
  readonly vacuum: boolean;
  readonly compress: boolean;
  /** Add a timestamp to the name of each backup. */
  readonly timestamp: boolean;
  /**
   * The names of the databases to back up; the name `*` selects all. Each backup's name is prefixed
   * with the name of its database. If null, only `main` is backed up, and no prefix is added.
   */
  readonly databases: readonly string[] | null;
}

/** The parsed configuration of an automatic restore. */
export interface RestorePlan extends Location {
  readonly timeoutMs: number;
  readonly continueOnFailure: boolean;
}

/** Reads a backup configuration. @throws {QuorliteError} `configuration` if it is invalid */
export function readBackupPlan(file: string, environment: Environment): BackupPlan {
  const fields = readFields(file, environment);
  const plan = {
    ...locationIn(fields, environment),
    intervalMs: fields.duration('interval'),
    vacuum: fields.flag('vacuum'),
    compress: !fields.flag('no_compress'),
    timestamp: fields.flag('timestamp'),
    databases: fields.texts('databases'),
  };
  fields.finish();
  return plan;
}

/** Reads a restore configuration. @throws {QuorliteError} `configuration` if it is invalid */
export function readRestorePlan(file: string, environment: Environment): RestorePlan {
  const fields = readFields(file, environment);
  const plan = {
    ...locationIn(fields, environment),
    timeoutMs: fields.duration('timeout', '30s'),
    continueOnFailure: fields.flag('continue_on_failure'),
  };
  fields.finish();
  return plan;
}

function readFields(file: string, environment: Environment): Fields {
  return Fields.parse(() => readSettingsFile(file), file, environment);
}

function locationIn(fields: Fields, environment: Environment): Location {
  fields.version();
  const type = fields.text('type');
  const sub = fields.fields('sub');
  const location =
    type === 's3' ? bucketIn(sub, environment) : type === 'file' ? directoryIn(sub) : null;
  if (location !== null) {
    sub.finish();
    return location;
  }
  const instead =
    'Google Cloud Storage is supported only through its S3 API. Use the type s3 with the ' +
    'endpoint https://storage.googleapis.com and an HMAC key';
  throw fields.refusal('type', type === 'gcs' ? instead : 'it must be s3 or file');
}

function bucketIn(sub: Fields, environment: Environment): Location {
  const accessKeyId = sub.text('access_key_id', '');
  const given = { region: sub.text('region', '') || null, endpoint: endpointIn(sub) };
  const place = {
    type: 's3',
    accessKeyId,
    secretAccessKey: sub.text('secret_access_key', ''),
    sessionToken: sub.text('session_token', ''),
    // AWS's variables and profile may be for another service than the keys of the file.
    ...(accessKeyId === '' ? withVariables(given, environment) : withDefaults(given)),
    bucket: sub.text('bucket'),
    forcePathStyle: sub.flag('force_path_style'),
  } as const;
  if ((place.accessKeyId === '') !== (place.secretAccessKey === ''))
    throw sub.refusal('access_key_id', 'set it together with secret_access_key, or leave both out');
  return { place, name: sub.text('path').replace(/^\/+/, '') };
}

function endpointIn(sub: Fields): URL | null {
  const text = sub.text('endpoint', '');
  if (text === '') return null;
  const url = parseEndpoint(text);
  if (url !== null) return url;
  throw sub.refusal('endpoint', `it ${ENDPOINT_FORM}`);
}

function withDefaults(given: GivenService): GivenService {
  const region = given.region ?? DEFAULT_REGION;
  return { region, endpoint: given.endpoint ?? awsEndpointOf(region) };
}

function directoryIn(sub: Fields): Location {
  return { place: { type: 'file', directory: sub.text('dir') }, name: sub.text('name') };
}
