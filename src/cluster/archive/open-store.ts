import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { link, mkdir, open, readdir, readFile, rm } from 'node:fs/promises';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

import { syncDirectorySoon } from '../../base/disk/sync-directory.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { Environment } from '../../base/pure/fields.ts';
import { UNFINISHED } from '../../base/system/save-file.ts';
import type { BucketPlace } from '../backups/plan.ts';
import { ENDPOINT_FORM, parseEndpoint, withVariables } from '../backups/s3-service.ts';
import { S3Client, S3Error, unlessMissing } from '../backups/s3.ts';
import type { Store } from './store.ts';

/** How often each request to a bucket is sent. The pauses in between add up to 3 s. */
const ATTEMPTS = 6;

const PARAMETERS = ['endpoint', 'region', 'force_path_style'];

/** Opens `file:///DIRECTORY` or `s3://BUCKET/PREFIX`. @throws {QuorliteError} `configuration` */
export function openStore(
  text: string,
  signal: AbortSignal,
  environment: Environment = process.env,
): Store {
  const url = URL.parse(text);
  if (url !== null && url.username + url.password !== '')
    throw refusal(
      'it must not contain credentials. Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY',
    );
  if (url?.protocol === 'file:' && url.host === '')
    return directoryStore(fileURLToPath(url), signal);
  if (url?.protocol !== 's3:' || url.host === '')
    throw refusal('it must be file:///ABSOLUTE/PATH or s3://BUCKET/PREFIX');
  const prefix = unescaped(url.pathname).replaceAll(/^\/+|\/+$/g, '');
  return bucketStore(placeOf(url, environment), prefix === '' ? '' : `${prefix}/`, signal);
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

function bucketStore(place: BucketPlace, prefix: string, signal: AbortSignal): Store {
  const client = new S3Client(place, ATTEMPTS);
  return {
    place: `s3://${place.bucket}/${prefix.slice(0, -1)}`,
    get: async (name, range) => {
      const headers = range && { range: `bytes=${range.offset}-${range.offset + range.bytes - 1}` };
      try {
        const request = { method: 'GET', name: prefix + name, headers: headers ?? {} } as const;
        return (await client.send(request, signal)).body;
      } catch (error) {
        return error instanceof S3Error && error.status === 416
          ? new Uint8Array()
          : unlessMissing(error);
      }
    },
    create: async (name, body) => {
      const headers = { 'if-none-match': '*' };
      try {
        await client.send({ method: 'PUT', name: prefix + name, headers, body }, signal);
        return true;
      } catch (error) {
        if (error instanceof S3Error && error.status === 412) return false;
        throw error;
      }
    },
    list: async (folder, { after, before } = {}) => {
      const names: string[] = [];
      const start = after === undefined ? '' : prefix + after;
      for await (const key of client.list(prefix + folder, start, signal)) {
        const name = key.slice(prefix.length);
        if (before !== undefined && name >= before) break;
        names.push(name);
      }
      return names;
    },
    remove: async (name) => {
      await client.send({ method: 'DELETE', name: prefix + name }, signal).catch(unlessMissing);
    },
  };
}

/** The directory must exist: it may be on a network drive that is not mounted. */
function directoryStore(root: string, signal: AbortSignal): Store {
  const check = (): void => {
    if (!existsSync(root)) throw new Error('the directory does not exist');
  };
  const unlessAbsent = (error: unknown): null => {
    check();
    if (codeOf(error) === 'ENOENT') return null;
    throw error;
  };
  return {
    place: `file://${root}`,
    get: async (name, range) => {
      signal.throwIfAborted();
      if (range === undefined) return readFile(path.join(root, name)).catch(unlessAbsent);
      await using file = await open(path.join(root, name)).catch(unlessAbsent);
      const read = await file?.read(Buffer.allocUnsafe(range.bytes), { position: range.offset });
      return read === undefined ? null : read.buffer.subarray(0, read.bytesRead);
    },
    create: async (name, bytes) => {
      signal.throwIfAborted();
      check();
      return createFile(path.join(root, name), bytes);
    },
    list: async (folder, { after = '', before = '~' } = {}) => {
      const files = (await readdir(path.join(root, folder)).catch(unlessAbsent)) ?? [];
      const names = files.filter((file) => !UNFINISHED.test(file)).map((file) => folder + file);
      return names.filter((name) => name > after && name < before).sort();
    },
    remove: (name) => rm(path.join(root, name), { force: true }),
  };
}

/** Unlike a rename, a link fails if its name is taken. */
async function createFile(file: string, bytes: Uint8Array): Promise<boolean> {
  const [folder, unfinished] = [path.dirname(file), `${file}.${randomUUID()}.tmp`];
  const sync = promisify(syncDirectorySoon);
  if ((await mkdir(folder, { recursive: true, mode: 0o700 })) !== undefined)
    await sync(path.dirname(folder));
  try {
    await using handle = await open(unfinished, 'wx', 0o600);
    await handle.writeFile(bytes);
    await handle.datasync();
    await link(unfinished, file);
  } catch (error) {
    if (codeOf(error) === 'EEXIST') return false;
    throw error;
  } finally {
    await rm(unfinished, { force: true });
  }
  await sync(folder);
  return true;
}

function codeOf(error: unknown): unknown {
  return error instanceof Error && 'code' in error ? error.code : null;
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
