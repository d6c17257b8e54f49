/**
 * Answers the questions of a `DescriptorReader` on the main thread. That thread must not block,
 * because it writes the held replies, so all reads run in libuv's pool.
 */

import fs from 'node:fs';
import { MessageChannel } from 'node:worker_threads';

import { isSystemError, nullIf } from '../../base/system/failures.ts';
import { type DescriptorInfo, parseDescriptorInfo } from '../../process/processes.ts';
import type { ThreadId } from '../core/open-files.ts';
import { DESCRIPTOR_READS_MAX } from './channel.ts';
import {
  type DescriptorAnswer,
  type DescriptorLink,
  type DescriptorQuestion,
  IDLE,
} from './descriptor-reader.ts';

/** The volume answers no call during a search, and so many reads take about 10 ms. */
const PATHS_MAX = 128;

/** Only a descriptor with dozens of locks, or one of epoll, needs a second read. */
const READ_BYTES = 4000;

/** Answers the questions of one kernel thread. */
export function serveDescriptorReads(): DescriptorLink {
  const { port1: port, port2 } = new MessageChannel();
  const progress = new Int32Array(new SharedArrayBuffer(4));
  const answer = async (question: DescriptorQuestion): Promise<void> => {
    const paths = typeof question === 'number' ? await pathsOf(question) : question;
    port.postMessage(await readAll(paths, progress), []);
    Atomics.store(progress, 0, IDLE);
    Atomics.notify(progress, 0);
  };
  port.on('message', (question: DescriptorQuestion) => void answer(question)).unref();
  return { port: port2, progress };
}

async function pathsOf(thread: ThreadId): Promise<string[]> {
  const folder = `/proc/${thread}/fdinfo`;
  const names = await fs.promises.readdir(folder).catch(nullIf(isSystemError));
  return names === null ? [] : names.map((name) => `${folder}/${name}`);
}

async function readAll(paths: readonly string[], progress: Int32Array): Promise<DescriptorAnswer> {
  if (paths.length > PATHS_MAX) return 'too many';
  const infos: DescriptorInfo[] = [];
  const left = paths.values();
  const work = async (): Promise<void> => {
    const buffer = Buffer.allocUnsafe(READ_BYTES);
    for (const path of left) {
      Atomics.add(progress, 0, 1);
      infos.push(parseDescriptorInfo(path, await textOf(path, buffer)));
    }
  };
  await Promise.all(Array.from({ length: Math.min(paths.length, DESCRIPTOR_READS_MAX) }, work));
  return infos;
}

/** Resolves with '' for a closed descriptor. `readFile` would use the pool more often. */
function textOf(path: string, buffer: Buffer): Promise<string> {
  return new Promise((resolve) => {
    const readRest = (file: number, before: string): void =>
      fs.read(file, buffer, 0, buffer.length, null, (_error, length) => {
        const text = before + buffer.toString('latin1', 0, length);
        if (length === buffer.length) return readRest(file, text);
        fs.closeSync(file);
        resolve(text);
      });
    fs.open(path, (error, file) => (error === null ? readRest(file, '') : resolve('')));
  });
}
