/**
 * How `quorlite volume mount` talks to the node on its machine, over a Unix socket in the data
 * directory. Both send lines of JSON. The node runs no command for the client.
 *
 * The client sends one request. After `mounted`, it sends an empty line when its command has ended,
 * or at once if it has none, and gets `done` or `lost`. If it disconnects before that, its use
 * ends.
 */

import fs from 'node:fs';
import path from 'node:path';

import { QuorliteError } from '../../base/pure/errors.ts';

/** Changes when a message gets another meaning. */
export const MOUNT_PROTOCOL = 1;

/** The clients that a node serves at a time, and the uses of one volume. */
export const MOUNT_USES_MAX = 1000;

/** A machine may have many watchdogs of attached volumes. This is half of the default cut-off. */
export const WATCHDOG_LOOK_SECONDS = 5;

/** The client's first message. Paths are absolute, and times are in milliseconds. */
export type MountOrder =
  | { readonly kind: 'unmount'; readonly directory: string }
  | {
      readonly kind: 'mount';
      readonly volume: string;
      readonly directory: string;
      readonly user: 'command' | 'anyone';
      readonly wait: boolean;
      readonly force: boolean;
      /** Left out for the node's default. */
      readonly cutOffMs?: number;
      readonly stopMs: number;
      /** The client's process id, and the namespace in which that counts. */
      readonly caller: number;
      readonly pidNamespace: string;
    };

/** How a command becomes part of a tenure. */
export interface MountUseEntrance {
  readonly mark: string;
  readonly namespaces: readonly string[];
  /** Whether the mount is visible only in those namespaces. */
  readonly isPrivate: boolean;
}

/** A message of the node. */
export type MountNews =
  | { readonly kind: 'waiting'; readonly reason: string }
  | { readonly kind: 'refused'; readonly reason: string }
  | ({ readonly kind: 'mounted' } & MountUseEntrance)
  /** The command must end, and has its time for that. */
  | { readonly kind: 'stopping' }
  | { readonly kind: 'lost'; readonly reason: string }
  | { readonly kind: 'done' };

/** Returns the path of the socket. */
export function mountSocketIn(directory: string): string {
  return path.resolve(directory, 'mount.sock');
}

/** Returns the line of a message. */
export function encodeMountMessage(message: MountOrder | MountNews): string {
  return `${JSON.stringify({ protocol: MOUNT_PROTOCOL, ...message })}\n`;
}

/** @throws {QuorliteError} `configuration` if the line is of another version */
export function decodeMountMessage(line: string): unknown {
  const message = JSON.parse(line) as { readonly protocol: unknown };
  if (message.protocol === MOUNT_PROTOCOL) return message;
  throw mountRefusal(
    'the node runs another version of quorlite. Use that one, or restart the node',
  );
}

/** Returns the name of this process's PID namespace. */
export function ownPidNamespace(): string {
  return fs.readlinkSync('/proc/self/ns/pid');
}

/** Returns the error for a mount that this machine does not allow. */
export function mountRefusal(reason: string): QuorliteError {
  return new QuorliteError('configuration', `Cannot mount the volume: ${reason}`);
}
