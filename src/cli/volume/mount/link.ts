import type { Socket } from 'node:net';
import path from 'node:path';

import { QuorliteError } from '../../../base/pure/errors.ts';
import { SYSTEM_CLOCK } from '../../../base/system/system.ts';
import { within } from '../../../base/system/waiting.ts';
import { connectLocally, lineReaderOf } from '../../../process/local-socket.ts';
import {
  decodeMountMessage,
  encodeMountMessage,
  type MountNews,
  type MountOrder,
  mountRefusal,
  mountSocketIn,
} from '../../../volume/attach/protocol.ts';
import { isClaimName } from '../../../volume/core/claim-name.ts';

/** A node that has not joined its cluster would never answer. */
const FIND_MS = 30_000;

/** The connection of `quorlite volume mount` or `unmount` to its node. */
export class MountLink implements Disposable {
  readonly #socket: Socket;
  readonly #nextLine: () => Promise<string | null>;

  /** Sends a request. Resolves with null if no node listens in that data directory. */
  static async open(data: string, order: MountOrder): Promise<MountLink | null> {
    try {
      const link = new MountLink(await connectLocally(mountSocketIn(data)));
      link.#socket.write(encodeMountMessage(order));
      return link;
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code === 'ENOENT' || code === 'ECONNREFUSED') return null;
      if (code !== 'EACCES') throw error;
      throw mountRefusal(`only root and the node's user may use ${path.resolve(data)}`);
    }
  }

  constructor(socket: Socket) {
    this.#socket = socket;
    this.#nextLine = lineReaderOf(socket);
  }

  /** A node that has gone counts as `lost`. @throws {QuorliteError} if the node refuses */
  async next(): Promise<Exclude<MountNews, { kind: 'refused' }>> {
    const line = await this.#nextLine();
    if (line === null) return { kind: 'lost', reason: 'the node has stopped' };
    const news = decodeMountMessage(line) as MountNews;
    if (news.kind === 'refused') throw new QuorliteError('configuration', news.reason);
    return news;
  }

  /** Asks the node to give the command no more clients. */
  settle(): void {
    if (this.#socket.writable) this.#socket.write('settle\n');
  }

  /** Tells the node that the command has ended, or that there is none. */
  finish(): void {
    if (this.#socket.writable) this.#socket.write('\n');
  }

  [Symbol.dispose](): void {
    this.#socket.destroy();
  }
}

/** Like `resolveVolume`, through the node of this machine. @throws {QuorliteError} */
export async function resolveLocally(data: string, name: string): Promise<string> {
  if (!isClaimName(name)) return name;
  using node = await MountLink.open(data, { kind: 'find', claim: name });
  const news = node && (await within(SYSTEM_CLOCK, FIND_MS, node.next()));
  if (news?.kind === 'found') return news.volume;
  throw new QuorliteError(
    'configuration',
    `Cannot find the claim ${name}: no node in ${path.resolve(data)} is ready. ` +
      "Check --data, or give the volume's own name",
  );
}
