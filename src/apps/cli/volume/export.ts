import fs from 'node:fs';
import path from 'node:path';

import { syncDirectory } from '../../../base/disk/sync-directory.ts';
import { messageOf, QuorliteError } from '../../../base/pure/errors.ts';
import { Input } from '../../../base/system/input.ts';
import { isFolderDatabase } from '../../../cluster/catalog/names.ts';
import { SNAPSHOT_VERSION, type SnapshotManifest } from '../../../cluster/volume/snapshots.ts';
import type { HttpPort } from '../../../sdk/remote/http-port.ts';
import { PIECE_BYTES } from '../../../volume/core/protocol.ts';
import { applyAttributes, pathUnder } from '../../../volume/fuse/disk-files.ts';
import { connectTo } from '../connect.ts';
import { interruptible } from '../interruptible.ts';
import { Progress } from '../progress.ts';
import type { ExportOptions } from './commands.ts';
import { Unpacker } from './unpack.ts';

/** Holds the received databases. While it is in the target, the export is not complete. */
const UNFINISHED = 'QUORLITE-EXPORT-UNFINISHED';

/** `quorlite volume export`: resolves with the exit code. A failure leaves the folder empty. */
export async function exportVolume(options: ExportOptions, directory: string): Promise<number> {
  await using port = await connectTo(options);
  const volume = options.volume ?? (await onlyVolume(port));
  const received = prepare(directory);
  const progress = new Progress(process.stderr, null);
  try {
    return await interruptible(async (signal) => {
      const input = new Input(progress.count(await port.volumeSnapshot(volume, signal)));
      await using _closing = { [Symbol.asyncDispose]: () => input.close() };
      const databases = await receive(input, received, progress);
      using unpacker = new Unpacker(databases, directory, signal);
      const { root, files, lacking } = await unpacker.run();
      fs.rmSync(received, { recursive: true });
      syncDirectory(directory);
      applyAttributes(pathUnder(directory, ''), root);
      progress.finish(
        `Exported ${files} ${files === 1 ? 'file' : 'files'} of the volume ${volume} to ` +
          directory,
      );
      for (const file of lacking)
        console.error(`quorlite: ${file} is left out: the cluster lacks its database`);
      return lacking.length === 0 ? 0 : 1;
    });
  } catch (cause) {
    progress.clear();
    for (const name of ownNames(directory))
      fs.rmSync(pathUnder(directory, name), { recursive: true });
    if (cause instanceof QuorliteError) throw cause;
    throw new QuorliteError('disk', `Cannot export to ${directory}: ${messageOf(cause)}`, {
      cause,
    });
  }
}

async function onlyVolume(port: HttpPort): Promise<string> {
  const folders = (await port.databases.list()).filter(({ name }) => isFolderDatabase(name));
  const volumes = folders.flatMap(({ settings }) => settings.volume ?? []);
  const [first, second] = volumes;
  if (first !== undefined && second === undefined) return first;
  const reason =
    first === undefined
      ? 'the cluster has no volume'
      : `choose one with --volume: ${volumes.join(', ')}`;
  throw new QuorliteError('configuration', `Cannot export a volume: ${reason}`);
}

/** Makes the target, which no other user can enter for now. Returns the folder for downloads. */
function prepare(directory: string): string {
  try {
    fs.mkdirSync(directory, { recursive: true });
    if (ownNames(directory).length > 0) throw new Error('it is not empty. Name a new folder');
    fs.chmodSync(directory, 0o700);
    fs.mkdirSync(path.join(directory, UNFINISHED));
    return path.join(directory, UNFINISHED);
  } catch (cause) {
    throw new QuorliteError('configuration', `Cannot export to ${directory}: ${messageOf(cause)}`, {
      cause,
    });
  }
}

/** Saves each database of a snapshot in `directory`. Returns their files, by token. */
async function receive(
  input: Input,
  directory: string,
  progress: Progress,
): Promise<Map<string, string>> {
  const take = async (length: number): Promise<Buffer> => {
    const bytes = await input.take(length);
    if (bytes.length < length) throw new Error('the node has sent only a part of the volume');
    return bytes;
  };
  const { version, databases } = JSON.parse(
    String(await take((await take(4)).readUInt32LE())),
  ) as SnapshotManifest;
  if (version !== SNAPSHOT_VERSION)
    throw new Error('the node runs a newer release. Upgrade this command');
  progress.total = databases.reduce((sum, { bytes }) => sum + bytes, 0);
  const files = new Map<string, string>();
  for (const [index, { token, bytes }] of databases.entries()) {
    const file = path.join(directory, String(index));
    await using handle = await fs.promises.open(file, 'wx');
    for (let left = bytes; left > 0; left -= PIECE_BYTES)
      await handle.writeFile(await take(Math.min(left, PIECE_BYTES)));
    files.set(token, file);
  }
  return files;
}

function ownNames(directory: string): string[] {
  return fs.readdirSync(directory, 'latin1').filter((name) => name !== 'lost+found');
}
