/** The sockets that listen on this machine, from /proc/net. Other systems show none. */

import fs from 'node:fs';
import { isIP, SocketAddress } from 'node:net';
import { endianness } from 'node:os';

import type { HostPort } from '../base/pure/address.ts';
import { placeOfTarget, type TargetAddress } from './target-address.ts';

/** A socket that listens. */
export type ListeningSocket = TargetAddress & {
  readonly inode: number;
  /** The table of Unix sockets names no user. */
  readonly uid: number | null;
};

/** The fields of a line, after its number. */
const FIELD = { local: 1, state: 3, uid: 7, inode: 9 } as const;
const LISTEN = '0A';

const TCP_TABLES = ['/proc/net/tcp', '/proc/net/tcp6'];

/** A line of those with the state SYN_SENT, and its remote address. */
const CONNECTING = /^ *\d+: \S+ (\S+) 02 /gm;

/** A line of /proc/net/unix with the flag of a listener, its inode and its path. */
const UNIX_LISTENER = /^\S+ \S+ \S+ 00010000 \S+ \S+ +(\d+) (\/.*)$/gm;

/** Returns the sockets in this process's network at which a connection to a target may arrive. */
export async function socketsAt(targets: readonly TargetAddress[]): Promise<ListeningSocket[]> {
  const tcp = targets.some((one) => 'port' in one) ? await tcpListeners() : [];
  const unix = targets.some((one) => 'path' in one) ? await unixListeners() : [];
  return [...tcp, ...unix].filter((one) => targets.some((target) => mayAccept(one, target)));
}

/** Returns the addresses to which a `connect` is pending in this process's network. */
export async function pendingConnects(): Promise<ReadonlySet<string>> {
  const addresses = new Set<string>();
  for (const table of TCP_TABLES.filter(fs.existsSync)) {
    const text = await fs.promises.readFile(table, 'latin1');
    for (const [, address] of text.matchAll(CONNECTING)) addresses.add(String(address));
  }
  return addresses;
}

async function unixListeners(): Promise<ListeningSocket[]> {
  if (!fs.existsSync('/proc/net/unix')) return [];
  const lines = (await fs.promises.readFile('/proc/net/unix', 'utf8')).matchAll(UNIX_LISTENER);
  return [...lines].map(([, inode, path]) => ({
    path: String(path),
    inode: Number(inode),
    uid: null,
  }));
}

async function tcpListeners(): Promise<ListeningSocket[]> {
  const sockets: ListeningSocket[] = [];
  for (const table of TCP_TABLES.filter(fs.existsSync)) {
    await using file = await fs.promises.open(table);
    for await (const line of file.readLines({ highWaterMark: 4096 })) {
      const fields = line.trim().split(/ +/);
      if (fields[0] === 'sl') continue;
      // The listeners come first, and a busy machine has very many other lines.
      if (fields[FIELD.state] !== LISTEN) break;
      const local = addressOf(String(fields[FIELD.local]));
      sockets.push({
        ...local,
        inode: Number(fields[FIELD.inode]),
        uid: Number(fields[FIELD.uid]),
      });
    }
  }
  return sockets;
}

/** Whether a connection to `target` may arrive at `socket`. A name may stand for any address. */
function mayAccept(socket: TargetAddress, target: TargetAddress): boolean {
  if ('path' in socket || 'path' in target) return placeOfTarget(socket) === placeOfTarget(target);
  if (socket.port !== target.port) return false;
  if (socket.host === '::' || socket.host === target.host) return true;
  if (socket.host === '0.0.0.0') return isIP(target.host) !== 6;
  if (target.host === 'localhost') return ['127.0.0.1', '::1'].includes(socket.host);
  return isIP(target.host) === 0;
}

function addressOf(field: string): HostPort {
  const bytes = Buffer.from(field.slice(0, -5), 'hex');
  const port = Number.parseInt(field.slice(-4), 16);
  if (endianness() === 'LE') bytes.swap32();
  if (bytes.length === 4) return { host: bytes.join('.'), port };
  const groups = bytes.toString('hex').replaceAll(/.{4}(?=.)/g, '$&:');
  const { address } = new SocketAddress({ address: groups, family: 'ipv6' });
  return { host: address.replace(/^::ffff:(?=\d+\.)/, ''), port };
}
