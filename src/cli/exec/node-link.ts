import { existsSync } from 'node:fs';
import type { Socket } from 'node:net';
import path from 'node:path';

import { JOBS_MAX } from '../../application/launch/jobs/job-server.ts';
import {
  JOB_PROTOCOL,
  type JobGreeting,
  jobSocketIn,
  type JobVerdict,
  userJobSocketOf,
} from '../../application/launch/jobs/protocol.ts';
import { messageOf } from '../../base/pure/errors.ts';
import { connectLocally, lineReaderOf } from '../../process/local-socket.ts';
import { refusal } from '../run-command/supervised.ts';

/** A node that is suspended accepts connections, but never greets them. */
const GREETING_MS = 30_000;

/** The connection of `quorlite exec` to its node. Call `greeting` first. */
export class NodeLink implements Disposable {
  readonly #socket: Socket;
  readonly #nextLine: () => Promise<string | null>;

  /** @throws {QuorliteError} `configuration` if no node listens in that data directory */
  static async open(directory: string): Promise<NodeLink> {
    try {
      return new NodeLink(await connectToNode(directory));
    } catch (error) {
      throw refusal(explain(error as NodeJS.ErrnoException, path.resolve(directory)));
    }
  }

  constructor(socket: Socket) {
    this.#socket = socket;
    this.#nextLine = lineReaderOf(socket);
  }

  async greeting(): Promise<JobGreeting> {
    const timer = setTimeout(() => this.#socket.destroy(), GREETING_MS);
    const greeting = await this.#next<JobGreeting>().finally(() => clearTimeout(timer));
    if (greeting !== null) return greeting;
    throw refusal(`the node does not answer, or has ${JOBS_MAX} jobs already. Try again later`);
  }

  /** A node that has gone counts as an order to stop at once. */
  async verdict(): Promise<JobVerdict> {
    return (await this.#next<JobVerdict>()) ?? { kind: 'stop', graceMs: 0 };
  }

  /** Tells the node that the command has ended. */
  finish(): void {
    this.#socket.write('\n');
  }

  [Symbol.dispose](): void {
    this.#socket.destroy();
  }

  async #next<Message>(): Promise<Message | null> {
    const line = await this.#nextLine();
    if (line === null) return null;
    const message = JSON.parse(line) as Message & { readonly protocol: number };
    // Release 0.5 has the same protocol number, but does not say how a job enters the instance.
    const isOutdated = 'access' in message && !('entrance' in message);
    if (message.protocol === JOB_PROTOCOL && !isOutdated) return message;
    throw refusal('the node runs another version of quorlite. Use that one, or restart the node');
  }
}

async function connectToNode(directory: string): Promise<Socket> {
  try {
    return await connectLocally(jobSocketIn(directory));
  } catch (error) {
    const ofUser = userJobSocketOf(directory);
    if ((error as NodeJS.ErrnoException).code !== 'EACCES' || !existsSync(ofUser)) throw error;
    return await connectLocally(ofUser);
  }
}

function explain(error: NodeJS.ErrnoException, directory: string): string {
  if (error.code === 'EACCES')
    return (
      `only root and the node's user may use ${directory}, ` +
      'and the user of --run-as while the node runs'
    );
  if (error.code !== 'ENOENT' && error.code !== 'ECONNREFUSED') return messageOf(error);
  return `no node of quorlite run uses ${directory}. Start it, or give its directory with --data`;
}
