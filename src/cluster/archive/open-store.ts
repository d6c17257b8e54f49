import { fileURLToPath } from 'node:url';

import { QuorliteError } from '../../base/pure/errors.ts';
import type { Environment } from '../../base/pure/fields.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import { BucketStore } from '../objects/bucket-store.ts';
import { DirectoryStore } from '../objects/directory-store.ts';
import type { BucketPlace } from '../objects/places.ts';
import { ENDPOINT_FORM, parseEndpoint, withVariables } from '../objects/s3-service.ts';
import { BRANCH_PARAMETER, branchIn } from './branches/folders.ts';
import type { ArchiveStore } from './store.ts';

/** How often each request to a bucket is sent. The pauses in between add up to 3 s. */
const ATTEMPTS = 6;

const PARAMETERS = ['endpoint', 'region', 'force_path_style', BRANCH_PARAMETER];

/** Opens `file:///DIRECTORY` or `s3://BUCKET/PREFIX`. @throws {QuorliteError} `configuration` */
export function openStore(
  text: string,
  signal: AbortSignal,
  environment: Environment = process.env,
): ArchiveStore {
  const url = URL.parse(text);
  if (url !== null && url.username + url.password !== '')
    throw refusal(
      'it must not contain credentials. Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY',
    );
  branchIn(text);
  if (url?.protocol === 'file:' && url.host === '') {
    const directory = fileURLToPath(url);
    const place = `file://${directory}`;
    return new DirectoryStore(directory, { place, clock: SYSTEM_CLOCK, signal });
  }
  if (url?.protocol !== 's3:' || url.host === '')
    throw refusal('it must be file:///ABSOLUTE/PATH or s3://BUCKET/PREFIX');
  const path = unescaped(url.pathname).replaceAll(/^\/+|\/+$/g, '');
  const prefix = path === '' ? '' : `${path}/`;
  return new BucketStore(placeOf(url, environment), { prefix, attempts: ATTEMPTS, signal });
}

function placeOf({ host: bucket, searchParams }: URL, environment: Environment): BucketPlace {
  const unknown = [...searchParams.keys()].find((name) => !PARAMETERS.includes(name));
  if (unknown !== undefined) throw refusal(`its parameters can be ${PARAMETERS.join(', ')}`);
  const address = searchParams.get('endpoint') || null;
  const endpoint = address === null ? null : parseEndpoint(address);
  if (address !== null && endpoint === null) throw refusal(`its endpoint ${ENDPOINT_FORM}`);
  const region = searchParams.get('region') || null;
  const service = withVariables({ region, endpoint }, environment);
  const forcePathStyle = (searchParams.get('force_path_style') ?? 'false') !== 'false';
  // Keys in the environment spare the node AWS's providers. As there, a profile takes precedence.
  const variable = (name: string): string => environment[name] ?? '';
  const secretAccessKey = variable('AWS_SECRET_ACCESS_KEY');
  const hasKeys = secretAccessKey !== '' && variable('AWS_PROFILE') === '';
  const accessKeyId = hasKeys ? variable('AWS_ACCESS_KEY_ID') : '';
  const keys = { accessKeyId, secretAccessKey, sessionToken: variable('AWS_SESSION_TOKEN') };
  return { type: 's3', bucket, forcePathStyle, ...service, ...keys };
}

function unescaped(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw refusal('a "%" in it is not escaped');
  }
}

function refusal(reason: string): QuorliteError {
  return new QuorliteError('configuration', `Cannot use the URL of the archive: ${reason}`);
}
