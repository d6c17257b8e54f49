import type { Socket } from 'node:net';

import { SYSTEM_CLOCK } from '../../../base/system/system.ts';
import { within } from '../../../base/system/waiting.ts';
import type { JobAccess } from '../../../process/entrance.ts';
import { encodeJobMessage, type JobEntrance } from './protocol.ts';

/** How long a job may go on after SIGTERM. The next instance waits that long. */
export const JOB_GRACE_MS = 2000;

/** How long a client may take to kill its command. It may be suspended. */
const KILL_MS = 2000;

/** The commands of `quorlite exec` that share the data of one instance, and end with it. */
export class InstanceJobs {
  readonly access: JobAccess;
  readonly entrance: JobEntrance;
  readonly #durable: () => Promise<unknown>;
  readonly #clients = new Set<Socket>();
  #ended: Promise<unknown> | null = null;

  /** `durable` resolves when a majority has all changes so far, and rejects if they are lost. */
  constructor(
    access: JobAccess,
    { mark, namespaces, profile }: JobEntrance,
    durable: () => Promise<unknown>,
  ) {
    this.access = access;
    this.entrance = { mark, namespaces, profile };
    this.#durable = durable;
  }

  get isOpen(): boolean {
    return this.#ended === null;
  }

  /** Follows a client that has been greeted. */
  add(client: Socket): void {
    this.#clients.add(client);
    client.once('close', () => this.#clients.delete(client));
    client.once('data', () => {
      this.#durable().then(
        () => client.write(encodeJobMessage({ kind: 'durable' })),
        () => client.destroy(),
      );
    });
  }

  /** Stops all jobs, and resolves when they have ended. */
  async end(graceMs: number): Promise<void> {
    this.#ended ??= Promise.all(this.#clients.values().map((client) => stop(client, graceMs)));
    await this.#ended;
  }
}

async function stop(client: Socket, graceMs: number): Promise<void> {
  const closed = new Promise((resolve) => client.once('close', resolve));
  client.write(encodeJobMessage({ kind: 'stop', graceMs }));
  await within(SYSTEM_CLOCK, graceMs + KILL_MS, closed);
  client.destroy();
  await closed;
}
