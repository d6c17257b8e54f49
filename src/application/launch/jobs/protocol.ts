/**
 * How `quorlite exec` talks to the node on its machine, over a Unix socket in the data directory.
 * The node runs nothing for it. It only says how the live data is reached, and for how long.
 *
 * The node sends lines of JSON. The client sends one byte, when its command has ended.
 */
import { hash } from 'node:crypto';
import path from 'node:path';

import type { NodeId } from '../../../base/pure/ids.ts';
import type { Entrance, JobAccess } from '../../../process/entrance.ts';
import type { Profile } from '../profile/profile.ts';

/** Changes when a message gets another meaning. */
export const JOB_PROTOCOL = 1;

/** The mark, the namespaces and the profile of an instance. */
export type JobEntrance = Omit<Entrance, 'directory'> & { readonly profile: Profile | null };

/** The first message. Only after `active` does the connection stay open. */
export type JobGreeting =
  | {
      readonly kind: 'active';
      readonly access: JobAccess;
      readonly runsEverywhere: boolean;
      /** How a job becomes part of the instance. */
      readonly entrance: JobEntrance;
      /** Whether an operator has stopped the application. */
      readonly isStopped: boolean;
      /** The value of `--hostname`. */
      readonly hostname: string | null;
    }
  | { readonly kind: 'standby'; readonly active: NodeId }
  /** No node is active, or this one is between two instances. */
  | { readonly kind: 'later' };

/** The last message: a majority has all that the command wrote, or the command must end. */
export type JobVerdict =
  | { readonly kind: 'durable' }
  | { readonly kind: 'stop'; readonly graceMs: number };

/** Returns the socket for root and the node's user. */
export function jobSocketIn(directory: string): string {
  return path.resolve(directory, 'exec.sock');
}

/** Returns the socket for the user of `--run-as`, who cannot enter the data directory. */
export function userJobSocketOf(directory: string): string {
  return `/run/quorlite/exec-${hash('sha256', path.resolve(directory)).slice(0, 16)}.sock`;
}

/** Returns the line of a message. */
export function encodeJobMessage(message: JobGreeting | JobVerdict): string {
  return `${JSON.stringify({ protocol: JOB_PROTOCOL, ...message })}\n`;
}
