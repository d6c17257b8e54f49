/** `quorlite volume create`, `set`, `fork`, `drop`, `undrop`, `erase` and `accept`. */

import { isOutcomeUnknown } from '../../base/pure/error-table.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { sh } from '../../base/pure/sh.ts';
import type { Pieces } from '../../base/system/input.ts';
import { stderr, stdout } from '../../base/system/stdio.ts';
import { findAccount } from '../../process/account.ts';
import type { HttpPort } from '../../sdk/remote/http-port.ts';
import {
  parseVolumeSettings,
  SETTING_ROWS,
  type SettingValues,
  type VolumeSetting,
} from '../../sqlite/request/volume-settings.ts';
import { doubtAbout } from '../../volume/mount/exclusions.ts';
import type { VolumeOutcome } from '../../volume/service/manage/creation.ts';
import type { DropOutcome, EraseOutcome } from '../../volume/service/manage/management.ts';
import { checkVolumeName } from '../../volume/service/manage/settings.ts';
import { encodeUpload, inChunks } from '../../volume/service/manage/upload.ts';
import { confirm, unconfirmed } from '../confirm.ts';
import { connectToAll } from '../connect.ts';
import { interruptible } from '../interruptible.ts';
import { givenSettings } from '../options/volume-settings.ts';
import { resolveAllDropped, resolveDropped, resolveVolume } from './claims.ts';
import { openFolder } from './folder-source.ts';
import type {
  VolumeAcceptOptions,
  VolumeCreateOptions,
  VolumeDropOptions,
  VolumeEraseOptions,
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
    const { entries, size } = await openFolder(options.from, request, warn);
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
        `give ${SETTING_ROWS.map(({ flag }) => `--${flag}`).join(', ')} or --mode`,
    );
  await using port = await connectToAll(options);
  const volume = await resolveVolume(port, name);
  await send(port, 'set', JSON.stringify({ volume, mode, ...settings }));
  say(`Changed the volume ${volume}.`);
  if (forgetClaim) say('The claim returns if Kubernetes still binds it to the volume.');
  for (const { name, flag, applies, atOnce } of SETTING_ROWS)
    if (name in settings && applies !== 'at once' && settings[name] !== atOnce)
      say(`--${flag} applies ${applies}.`);
  if (settings.owner) say('--owner changes only the top directory. For its files, use chown -R.');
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
  const { id, copyOf, warnings } = (await send(port, 'drop', request)) as DropOutcome;
  say(`Dropped the volume ${volume}.`);
  if (copyOf !== undefined)
    say(`It keeps no undo, because it was an unchanged copy of ${copyOf.volume} at ${copyOf.at}.`);
  if (id === null || warnings.length > 0) return 0;
  return say(`To undo this: ${sh`quorlite volume undrop ${volume} --id ${id}`}`);
}

/** Brings a volume back, under its name or another. */
export async function runUndrop(options: VolumeUndropOptions, name: string): Promise<number> {
  const { id, as } = options;
  await using port = await connectToAll(options);
  const volume = await resolveDropped(port, { volume: name, id });
  const outcome = await send(port, 'undrop', JSON.stringify({ volume, id, as }));
  return sayCopied(outcome, `Brought back the volume ${volume}${as === null ? '' : ` as ${as}`}.`);
}

/** Erases dropped volumes. It asks for confirmation unless `--yes` is given. */
export async function runErase(options: VolumeEraseOptions, name: string): Promise<number> {
  const { id, yes } = options;
  await using port = await connectToAll(options);
  const volumes = await resolveAllDropped(port, { volume: name, id });
  if (!yes && !(await confirm(`Erase ${volumes.join(', ')} for good?`)))
    throw unconfirmed(`erase ${name}`);
  for (const volume of volumes) {
    const { ids } = (await send(port, 'erase', JSON.stringify({ volume, id }))) as EraseOutcome;
    const what = ids.length === 1 ? 'the dropped volume' : `${ids.length} dropped volumes named`;
    say(`Erased ${ids.length === 0 ? 'the excluded files of the former volume' : what} ${volume}.`);
  }
  return say('A node that is down deletes its copy and its excluded files when it returns.');
}

/** Accepts the files of a left-out volume. It asks for confirmation unless `--yes` is given. */
export async function runAccept(options: VolumeAcceptOptions, name: string): Promise<number> {
  await using port = await connectToAll(options);
  const volume = await resolveVolume(port, name);
  const doubt = 'Some may be missing, or of different times.';
  if (!options.yes && !(await confirm(`Use the files of ${volume} as they are? ${doubt}`)))
    throw unconfirmed(`accept the files of ${name}`);
  await send(port, 'accept', JSON.stringify({ volume }));
  say(`Accepted the files of the volume ${volume} as they are. ${doubt}`);
  return say('Check them with the application, and then dismiss the loss in: quorlite status');
}

function sayCopied({ omitted }: VolumeOutcome, line: string): number {
  if (omitted === undefined) return say(line);
  say(`${line} It lacks ${omitted} damaged ${omitted === 1 ? 'file' : 'files'}.`);
  return 1;
}

async function settingsOf(options: object): Promise<Partial<SettingValues>> {
  const fields: Record<string, unknown> = {};
  for (const [row, value] of givenSettings(options)) fields[row.name] = await fieldOf(row, value);
  return parseVolumeSettings(fields);
}

/** Turns the value of an option into JSON. Only commands take "none", and the names of users. */
async function fieldOf({ type, flag }: VolumeSetting, value: unknown): Promise<unknown> {
  if (type.kind === 'patterns')
    for (const pattern of value as readonly string[]) {
      const doubt = doubtAbout(pattern);
      if (doubt !== null) warn(`--${flag} ${pattern}: ${doubt}`);
    }
  if (Array.isArray(value)) return value.filter((pattern) => pattern !== 'none');
  if (value === 'none' && type.kind !== 'choice') return null;
  return type.kind === 'owner' ? await findAccount(String(value)) : value;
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
  stderr.line(`quorlite: ${text}`);
}

function say(line: string): number {
  stdout.line(line);
  return 0;
}
