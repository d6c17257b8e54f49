/** `quorlite volume create`, `set`, `fork`, `drop` and `undrop`. Each gives the exit code. */

import { isOutcomeUnknown } from '../../base/pure/error-table.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { Pieces } from '../../base/system/input.ts';
import { findAccount } from '../../process/account.ts';
import type { HttpPort } from '../../sdk/remote/http-port.ts';
import { doubtAbout } from '../../volume/mount/exclusions.ts';
import type { VolumeOutcome } from '../../volume/service/manage/creation.ts';
import type { DropOutcome } from '../../volume/service/manage/management.ts';
import {
  checkVolumeName,
  parseVolumeSettings,
  type VolumeSettings,
} from '../../volume/service/manage/settings.ts';
import { encodeUpload, inChunks } from '../../volume/service/manage/upload.ts';
import { connectToAll } from '../connect.ts';
import { interruptible } from '../interruptible.ts';
import { visible } from '../shell/cell.ts';
import { resolveDropped, resolveVolume } from './claims.ts';
import { volumeCommandLine } from './command-line.ts';
import { openFolder } from './folder-source.ts';
import type {
  StoredOptions,
  VolumeCreateOptions,
  VolumeDropOptions,
  VolumeForkOptions,
  VolumeSetOptions,
  VolumeUndropOptions,
} from './options.ts';

/** Creates an empty volume, or one with the files of a folder. */
export async function runCreate(options: VolumeCreateOptions, volume: string): Promise<number> {
  checkVolumeName(volume);
  const request = { volume, ...(await settingsOf(options)) };
  await using port = await connectToAll(options);
  if (options.from === null) await send(port, 'create', JSON.stringify(request));
  else {
    const { exclude = [], cache = [] } = request;
    const { entries, size } = await openFolder(options.from, [...exclude, ...cache], warn);
    // An upload goes to one node only. This finds one that takes it, or the reason why none does.
    await send(port, 'check', JSON.stringify({ volume, size }));
    const frames = encodeUpload({ ...request, size }, entries);
    await send(port, 'upload', inChunks(frames));
  }
  return say(`Created the volume ${volume}.`);
}

/** Changes the settings that are given. */
export async function runSet(options: VolumeSetOptions, name: string): Promise<number> {
  const { mode, forgetClaim } = options;
  const settings = { ...(await settingsOf(options)), ...(forgetClaim && { claim: null }) };
  if (mode === null && Object.keys(settings).length === 0)
    throw new QuorliteError(
      'configuration',
      'Cannot change the volume: ' +
        'give --owner, --exclude, --cache, --accept-local, --max-size, --app-version or --mode',
    );
  await using port = await connectToAll(options);
  const volume = await resolveVolume(port, name);
  await send(port, 'set', JSON.stringify({ volume, mode, ...settings }));
  say(`Changed the volume ${volume}.`);
  if (forgetClaim) say('The claim returns if Kubernetes still binds it to the volume.');
  if (settings.owner)
    say('The next mount gives only the top directory this owner. For its files, use chown -R.');
  if (settings.exclude ?? settings.cache) say('The exclusions apply from the next mount.');
  return 0;
}

/** Copies a volume within the cluster. */
export async function runFork(
  options: VolumeForkOptions,
  { volume: name, copy }: Readonly<Record<'volume' | 'copy', string>>,
): Promise<number> {
  const { at } = options;
  checkVolumeName(copy);
  const settings = await settingsOf(options);
  await using port = await connectToAll(options);
  const volume = await resolveVolume(port, name);
  const outcome = await send(port, 'fork', JSON.stringify({ volume, copy, at, ...settings }));
  return sayCopied(
    outcome,
    `Created the volume ${copy} from ${volume}${at === null ? '' : ` as of ${at}`}.`,
  );
}

/** Drops a volume, and prints its undo. */
export async function runDrop(options: VolumeDropOptions, name: string): Promise<number> {
  await using port = await connectToAll(options);
  const volume = await resolveVolume(port, name);
  const request = JSON.stringify({ volume, force: options.force });
  const { id, warnings } = (await send(port, 'drop', request)) as DropOutcome;
  say(`Dropped the volume ${volume}.`);
  if (id === null || warnings.length > 0) return 0;
  return say(`To undo this: ${volumeCommandLine('undrop', [volume], ['--id', String(id)])}`);
}

/** Brings a volume back, under its name or another. */
export async function runUndrop(options: VolumeUndropOptions, name: string): Promise<number> {
  const { id, as } = options;
  await using port = await connectToAll(options);
  const volume = await resolveDropped(port, { volume: name, id });
  const outcome = await send(port, 'undrop', JSON.stringify({ volume, id, as }));
  return sayCopied(outcome, `Brought back the volume ${volume}${as === null ? '' : ` as ${as}`}.`);
}

function sayCopied({ omitted }: VolumeOutcome, line: string): number {
  if (omitted === undefined) return say(line);
  say(`${line} It lacks ${omitted} damaged ${omitted === 1 ? 'file' : 'files'}.`);
  return 1;
}

async function settingsOf(options: StoredOptions): Promise<Partial<VolumeSettings>> {
  const { owner, exclude, cache, acceptLocal, maxSize, appVersion } = options;
  for (const [flag, patterns] of Object.entries({ exclude, cache }))
    for (const pattern of patterns ?? []) {
      const doubt = doubtAbout(pattern);
      if (doubt !== null) warn(`--${flag} ${pattern}: ${doubt}`);
    }
  const listOf = (patterns: readonly string[] | null): string[] | undefined =>
    patterns?.filter((pattern) => pattern !== 'none');
  return parseVolumeSettings({
    ...(owner !== null && { owner: owner === 'none' ? null : await findAccount(owner) }),
    exclude: listOf(exclude),
    cache: listOf(cache),
    acceptLocal: listOf(acceptLocal),
    ...(maxSize !== null && { maxBytes: maxSize }),
    ...(appVersion !== null && { appVersion: appVersion === 'none' ? null : appVersion }),
  });
}

async function send(port: HttpPort, action: string, body: string | Pieces): Promise<VolumeOutcome> {
  try {
    const answer = await interruptible((signal) => port.manageVolume(action, body, signal));
    const outcome = answer as VolumeOutcome;
    for (const warning of outcome.warnings) warn(warning);
    return outcome;
  } catch (error) {
    if (isOutcomeUnknown(error)) warn('to see whether it has happened, run: quorlite volume list');
    throw error;
  }
}

function warn(text: string): void {
  console.error(`quorlite: ${visible(text)}`);
}

function say(line: string): number {
  process.stdout.write(`${visible(line)}\n`);
  return 0;
}
