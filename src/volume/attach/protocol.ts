/**
 * How `quorlite volume mount` talks to the node on its machine, over a Unix socket in the data
 * directory. Both send lines of JSON. The node runs no command for the client.
 *
 * The client sends one request. After `mounted`, it sends an empty line when its command has ended,
 * or at once if it has none, and gets `done` or `lost`. If it disconnects before that, its use
 * ends. A client with a proxy sends `settle` before it signals its command, and gets `settled`.
 */

import fs from 'node:fs';
import path from 'node:path';

import { QuorliteError } from '../../base/pure/errors.ts';
import type { Address } from '../../base/pure/ids.ts';

/**
 * Each message has the lowest version that can express it. A node ignores unknown fields, so a
 * request with a new one needs a new version, which older nodes refuse.
 */
const PROTOCOL = { first: 1, serving: 2, claims: 2 };

/** The clients that a node serves at a time, and the uses of one volume. */
export const MOUNT_USES_MAX = 1000;

/** A machine may have many watchdogs of attached volumes. This is half of the default cut-off. */
export const WATCHDOG_LOOK_SECONDS = 5;

/** The client's first message. Paths are absolute, and times are in milliseconds. */
export type MountOrder =
  | { readonly kind: 'unmount'; readonly directory: string }
  /** Asks for the volume of a claim, and gets `found`. */
  | { readonly kind: 'find'; readonly claim: string }
  | MountRequestOrder;

/** Asks for volumes. Version 1 has the fields of a single folder, and no `serving`. */
export interface MountRequestOrder {
  readonly kind: 'mount';
  readonly folders: readonly OrderedFolder[];
  readonly serving: ServingOrder | null;
  readonly user: 'command' | 'anyone';
  readonly wait: boolean;
  readonly force: boolean;
  /** Left out for the node's default. */
  readonly cutOffMs?: number;
  readonly stopMs: number;
  /** The client's process id, and the namespace in which that counts. */
  readonly caller: number;
  readonly pidNamespace: string;
}

/** A volume, and where to mount it. */
export interface OrderedFolder {
  readonly volume: string;
  readonly directory: string;
}

/** The options for the proxy, the health check and the version of a command, as `run` has them. */
export interface ServingOrder {
  readonly proxy: readonly { listen: Address; target: Address; lacksHost: boolean }[];
  readonly proxyWait: number;
  readonly proxyProtocol: boolean;
  readonly proxyNoHold: boolean;
  readonly activeListen: Address | null;
  readonly health: string | null;
  readonly healthTimeout: number;
  readonly startTimeout: number;
  readonly appVersion: string | null;
  readonly appVersionFile: string | null;
}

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
  /** The command must end, and has its time for that. Release 0.6 gives no reason. */
  | { readonly kind: 'stopping'; readonly reason?: string }
  /** The command gets no more clients, and has had a moment to answer the last ones. */
  | { readonly kind: 'settled' }
  | { readonly kind: 'lost'; readonly reason: string }
  | { readonly kind: 'found'; readonly volume: string }
  | { readonly kind: 'done' };

/** Returns the path of the socket. */
export function mountSocketIn(directory: string): string {
  return path.resolve(directory, 'mount.sock');
}

/** Returns the line of a message. */
export function encodeMountMessage(message: MountOrder | MountNews): string {
  return `${JSON.stringify(inLowestVersion(message))}\n`;
}

/** @throws {QuorliteError} `configuration` if the line is of an unknown version */
export function decodeMountMessage(line: string): unknown {
  const { protocol, ...message } = JSON.parse(line) as Readonly<Record<string, unknown>>;
  if (protocol === PROTOCOL.first && message['kind'] === 'mount') {
    const { volume, directory, ...rest } = message;
    return { ...rest, folders: [{ volume, directory }], serving: null };
  }
  if (protocol === PROTOCOL.first || protocol === PROTOCOL.serving) return message;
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

function inLowestVersion(message: MountOrder | MountNews): object {
  if (message.kind === 'find') return { protocol: PROTOCOL.claims, ...message };
  if (message.kind !== 'mount') return { protocol: PROTOCOL.first, ...message };
  const { kind, folders, serving, ...rest } = message;
  if (folders.length > 1 || serving !== null) return { protocol: PROTOCOL.serving, ...message };
  return { protocol: PROTOCOL.first, kind, ...folders[0], ...rest };
}
