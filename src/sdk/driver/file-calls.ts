/**
 * Makes the calls of node:fs that work on whole files reach the database behind a placeholder. Each
 * call first runs as it is. If it may have touched a placeholder, the node then does the same to
 * the database, before the call returns.
 */

import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

import type { FileChange } from '../../application/supervisor/file-changes.ts';
import { messageOf } from '../../base/pure/errors.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import { readPlaceholder } from '../../cluster/databases/placeholder.ts';
import { CALL, type Link } from '../../server/driver/protocol.ts';
import { Channel, NodeGone } from './store/channel.ts';

type Call = (...values: unknown[]) => unknown;

/** How to make a call that concerns a placeholder. `end` gets whether the call has succeeded. */
interface Detour {
  readonly values: unknown[];
  readonly end: (isDone: boolean) => void;
}

/** Returns null if the call concerns no placeholder. */
type Plan = (values: unknown[]) => Detour | null;

const { copyFileSync, rmSync, createReadStream } = fs;

/** Marks a thread whose node:fs is changed. A thread may load this module more than once. */
const FOLLOWED = Symbol.for('quorlite.followsFileCalls');

/** Changes node:fs in this thread, unless that has been done. */
export function followFileCalls(link: Link): void {
  if (FOLLOWED in globalThis) return;
  Object.defineProperty(globalThis, FOLLOWED, { value: true });
  let channel: Channel | null = null;
  const tell = ({ from, to, removesSource }: FileChange, isPlaceholder = true): void => {
    try {
      channel ??= new Channel(link);
      channel
        .begin(CALL.changed, 0)
        .text(from ?? '')
        .text(to ?? '')
        .u8(Number(removesSource));
      channel.ask();
    } catch (error) {
      // A process that cannot reach its node may still work on folders. No data is lost by that.
      if ((channel === null || error instanceof NodeGone) && !isPlaceholder) return;
      throw failure(String(from ?? to), messageOf(error));
    }
  };
  const changing =
    (describe: (values: unknown[]) => FileChange): Plan =>
    (values) => {
      const change = describe(values);
      const isPlaceholder = [change.from, change.to].some((file) => placeholderAt(file) !== null);
      if (!isPlaceholder && !isFolder(change.from)) return null;
      return { values, end: (isDone) => (isDone ? tell(change, isPlaceholder) : undefined) };
    };
  const copy = changing(([from, to]) => ({
    from: targetOf(from),
    to: targetOf(to),
    removesSource: false,
  }));
  const remove = changing(([from]) => ({ from: nameOf(from), to: null, removesSource: true }));
  const plans: Record<string, Plan> = {
    copyFile: copy,
    cp: copy,
    rm: remove,
    rmdir: remove,
    unlink: remove,
    rename: changing(([from, to]) => ({ from: nameOf(from), to: nameOf(to), removesSource: true })),
    writeFile: changing(([to]) => ({ from: null, to: placeholderAt(to), removesSource: false })),
    readFile: (values) => readCopy(values, tell),
  };
  for (const [name, plan] of Object.entries(plans)) {
    replace(fs, `${name}Sync`, (call) => synchronous(call, plan));
    replace(fs, name, (call) => withCallback(call, plan));
    replace(fs.promises, name, (call) => withPromise(call, plan));
  }
  replace(
    fs,
    'createReadStream',
    () =>
      (...values) =>
        streamOf(values, tell),
  );
  syncBuiltinESMExports();
}

function replace(owner: object, name: string, wrap: (call: Call) => Call): void {
  const call = Reflect.get(owner, name) as Call;
  const wrapped = wrap(call);
  Reflect.set(
    owner,
    name,
    new Proxy(call, { apply: (_call, _self, values: unknown[]) => wrapped(...values) }),
  );
}

function synchronous(call: Call, plan: Plan): Call {
  return (...values) => {
    const detour = plan(values);
    if (detour === null) return call(...values);
    let isDone = false;
    try {
      const result = call(...detour.values);
      isDone = true;
      return result;
    } finally {
      detour.end(isDone);
    }
  };
}

function withPromise(call: Call, plan: Plan): Call {
  return async (...values) => {
    const detour = plan(values);
    let isDone = false;
    try {
      const result = await call(...(detour?.values ?? values));
      isDone = true;
      return result;
    } finally {
      detour?.end(isDone);
    }
  };
}

function withCallback(call: Call, plan: Plan): Call {
  return (...values) => {
    if (typeof values.at(-1) !== 'function') return call(...values);
    const callback = values.at(-1) as Call;
    let detour: Detour | null;
    try {
      detour = plan(values.slice(0, -1));
    } catch (error) {
      return SYSTEM_CLOCK.soon(() => void Reflect.apply(callback, undefined, [error]));
    }
    if (detour === null) return call(...values);
    const { end } = detour;
    return call(...detour.values, (...results: unknown[]) => {
      try {
        end((results[0] ?? null) === null);
      } catch (error) {
        return callback(error);
      }
      return callback(...results);
    });
  };
}

/** Lets a call read a temporary copy of the database in place of its placeholder. */
function readCopy([file, ...rest]: unknown[], tell: (change: FileChange) => void): Detour | null {
  const from = placeholderAt(file);
  if (from === null) return null;
  const folder = fs.realpathSync(fs.mkdtempSync(path.join(tmpdir(), 'quorlite-')));
  const to = path.join(folder, path.basename(from));
  const end = (): void => rmSync(folder, { recursive: true, force: true });
  try {
    copyFileSync(from, to);
    tell({ from, to, removesSource: false });
  } catch (error) {
    end();
    throw error;
  }
  return { values: [to, ...rest], end };
}

function streamOf(values: unknown[], tell: (change: FileChange) => void): fs.ReadStream {
  const open = createReadStream as (...given: unknown[]) => fs.ReadStream;
  const file = placeholderAt(values[0]);
  if (file === null) return open(...values);
  try {
    // A range usually comes from the size of the placeholder, and would cut the database short.
    if (Number.isFinite((values[1] as { end?: number } | null | undefined)?.end))
      throw failure(file, 'a range of it cannot be read. Copy the file, and read the copy');
    const detour = readCopy(values, tell);
    return open(...(detour?.values ?? values)).once('close', () => detour?.end(true));
  } catch (error) {
    return open(...values).destroy(error as Error);
  }
}

/** Returns the real path of a placeholder, or null for anything else. */
function placeholderAt(file: unknown): string | null {
  return ifPath(file, (given) => (readPlaceholder(given) === null ? null : targetOf(given)));
}

function isFolder(file: string | null): boolean {
  const found = ifPath(file, (given) => fs.statSync(given, { throwIfNoEntry: false }));
  return found?.isDirectory() === true;
}

/** Returns the absolute path of `file`, without symbolic links in its folders. */
function nameOf(file: unknown): string | null {
  return ifPath(file, (given) => {
    const { dir, base } = path.parse(path.resolve(given));
    return path.join(targetOf(dir) ?? dir, base);
  });
}

/** Like `nameOf`, but it also follows a link that `file` itself is. */
function targetOf(file: unknown): string | null {
  return ifPath(file, (given) =>
    fs.existsSync(given) ? fs.realpathSync.native(given) : nameOf(given),
  );
}

/** Returns null if `file` is no usable path. The original call then reports that in its own way. */
function ifPath<T>(file: unknown, use: (path: string) => T): T | null {
  try {
    if (file instanceof URL) return use(fileURLToPath(file));
    return typeof file === 'string' || Buffer.isBuffer(file) ? use(String(file)) : null;
  } catch {
    return null;
  }
}

function failure(file: string, reason: string): Error {
  const error = new Error(`EIO: quorlite keeps the data of ${file}: ${reason}`);
  return Object.assign(error, { code: 'EIO', path: file });
}
