/** The `POST` routes that make, change and drop volumes. */

import { QuorliteError } from '../../base/pure/errors.ts';
import type { Pieces } from '../../base/system/input.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import { withTimeout } from '../../base/system/waiting.ts';
import { cancelled } from '../../cluster/control/staging.ts';
import { isCount } from '../../sqlite/request/volume-setting-types.ts';
import { parseVolumeSettings } from '../../sqlite/request/volume-settings.ts';
import type { VolumeOutcome } from '../../volume/service/manage/creation.ts';
import { DECIDED_BY_RUN, isStoredUnderRun } from '../../volume/service/manage/settings.ts';
import { UPLOAD_VERSION, UploadReader } from '../../volume/service/manage/upload.ts';
import type { Volumes } from '../../volume/service/volumes.ts';
import { type ContentSize, NO_CONTENT } from '../../volume/tables/content-size.ts';
import { parseObject } from '../http/body-json.ts';
import { type Admitted, bodyOf, type Handler, uploadOf } from '../http/exchange.ts';
import type { Answers } from '../http/response.ts';

const OPTION_WINS =
  'A node mounts the volume without this setting if its "quorlite run" has --durability or ' +
  '--gate, or is of release 0.8. "quorlite volume status" shows what is in force';

type Managed = Pick<Volumes, 'management' | 'attachments'>;

type Fields = Readonly<Record<string, unknown>>;

/** A request for one volume. */
interface VolumeCall extends Managed {
  readonly volume: string;
  /** The other fields of the request. */
  readonly fields: Fields;
  readonly upload: UploadReader | null;
  readonly signal: AbortSignal;
}

/** An upload holds its volume, so that of a lost client must end. */
const SILENCE_MS = 300_000;

const ACTIONS = { check, create, upload: create, set, drop, undrop, erase, fork, accept };

/** Returns the handlers by their paths. */
export function managementHandlers(
  answers: Answers,
  volumes: () => Promise<Managed>,
): [path: string, handler: Handler][] {
  return Object.entries(ACTIONS).map(([name, act]) => [
    `/volumes/${name}`,
    async (exchange) => {
      const call = await callOf(exchange, await volumes(), name === 'upload');
      answers.json(exchange.response, await act(call), exchange.parameters.pretty);
    },
  ]);
}

async function callOf(
  exchange: Admitted,
  { management, attachments }: Managed,
  isUpload: boolean,
): Promise<VolumeCall> {
  const asking = new AbortController();
  exchange.response.onDisconnect(() => asking.abort(cancelled()));
  const upload = isUpload ? new UploadReader(untilSilent(uploadOf(exchange))) : null;
  const given = upload === null ? parseObject(await bodyOf(exchange)) : await upload.request();
  if (given === null) throw malformed('the body must be a JSON object');
  const { volume: name, ...fields } = given;
  const volume = parseName(name, 'volume');
  return { management, attachments, volume, fields, upload, signal: asking.signal };
}

async function check({ management, volume, fields }: VolumeCall): Promise<VolumeOutcome> {
  const { size, ...rest } = fields;
  checkNoMore(rest);
  await management.check(volume, parseSize(size));
  return { warnings: [], uploadVersion: UPLOAD_VERSION };
}

function create({
  management,
  volume,
  fields,
  upload,
  signal,
}: VolumeCall): Promise<VolumeOutcome> {
  const { size, ...rest } = fields;
  const settings = parseVolumeSettings(rest);
  const source = upload && upload.entries(settings.maxBytes ?? null);
  return management.create({ volume, settings, source, size: parseSize(size), signal });
}

async function set({
  management,
  attachments,
  volume,
  fields,
}: VolumeCall): Promise<VolumeOutcome> {
  const { mode = null, claim, ...rest } = fields;
  const settings = parseVolumeSettings(rest);
  if (mode !== null && mode !== 'attach' && mode !== 'run')
    throw malformed('"mode" must be "attach" or "run"');
  if (mode === 'run' && !isStoredUnderRun(settings)) throw malformed(DECIDED_BY_RUN);
  if (claim !== undefined && claim !== null)
    throw malformed('"claim" can only be null, because claims come from Kubernetes');
  if (claim === null) await management.set(volume, { claim });
  else await management.checkClaim(volume, mode === 'run' ? mode : Object.keys(settings));
  if (mode !== null) await attachments.pass(volume, mode);
  await management.set(volume, settings);
  const isOfRun = management.list().some((one) => one.volume === volume && one.kind !== 'attached');
  return { warnings: isOfRun && settings.durability !== undefined ? [OPTION_WINS] : [] };
}

async function drop({ management, volume, fields }: VolumeCall): Promise<VolumeOutcome> {
  const { force = false, ...rest } = fields;
  checkNoMore(rest);
  if (typeof force !== 'boolean') throw malformed('"force" must be true or false');
  await management.checkClaim(volume, 'drop');
  return await management.drop(volume, force);
}

async function undrop(call: VolumeCall): Promise<VolumeOutcome> {
  const { management, volume, signal } = call;
  const { id: given, as = null, ...rest } = call.fields;
  checkNoMore(rest);
  const id = parseId(given);
  if (as === null) return await management.undrop({ volume, id });
  const copy = parseName(as, 'as');
  return await management.fork({
    volume,
    copy,
    moment: { kind: 'drop', id },
    settings: {},
    signal,
  });
}

function erase({ management, volume, fields }: VolumeCall): Promise<VolumeOutcome> {
  const { id, ...rest } = fields;
  checkNoMore(rest);
  return management.erase({ volume, id: parseId(id) });
}

function fork({ management, volume, fields, signal }: VolumeCall): Promise<VolumeOutcome> {
  const { copy, at = null, ...rest } = fields;
  if (at !== null && typeof at !== 'string') throw malformed('"at" must be a time');
  return management.fork({
    volume,
    copy: parseName(copy, 'copy'),
    moment: at === null ? { kind: 'now' } : { kind: 'time', at },
    settings: parseVolumeSettings(rest),
    signal,
  });
}

function accept({ management, volume, fields }: VolumeCall): Promise<VolumeOutcome> {
  checkNoMore(fields);
  return management.accept(volume);
}

async function* untilSilent(pieces: AsyncIterator<Uint8Array>): Pieces {
  const limit = { clock: SYSTEM_CLOCK, timeoutMs: SILENCE_MS };
  for (;;) {
    const next = await withTimeout(limit, () => pieces.next());
    if (next.done === true) return;
    yield next.value;
  }
}

function parseName(name: unknown, field: string): string {
  if (typeof name === 'string') return name;
  throw malformed(`"${field}" must be the name of a volume`);
}

function parseId(id: unknown = null): number | null {
  if (id === null || isCount(id, Number.MAX_SAFE_INTEGER)) return id;
  throw malformed('"id" must be the number of a dropped volume');
}

function parseSize(size: unknown): ContentSize {
  const { blobBytes, pageBytes } = (size ?? NO_CONTENT) as Fields;
  if (isCount(blobBytes, Number.MAX_SAFE_INTEGER) && isCount(pageBytes, Number.MAX_SAFE_INTEGER))
    return { blobBytes, pageBytes };
  throw malformed('"size" must have the numbers "blobBytes" and "pageBytes"');
}

function checkNoMore(fields: Fields): void {
  const [unknown] = Object.keys(fields);
  if (unknown !== undefined)
    throw malformed(`there is no field ${JSON.stringify(unknown.slice(0, 64))}`);
}

function malformed(reason: string): QuorliteError {
  return new QuorliteError('invalid-request', `Cannot use this request for a volume: ${reason}`);
}
