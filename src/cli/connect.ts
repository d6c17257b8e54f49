import { messageOf, QuorliteError } from '../base/pure/errors.ts';
import { isOperational, nullIf } from '../base/system/failures.ts';
import { readPemFile } from '../base/system/settings-file.ts';
import type { TlsOptions } from '../sdk/remote/credentials.ts';
import type { HttpPort } from '../sdk/remote/http-port.ts';
import { portTo } from '../sdk/remote/port-to.ts';
import { findMachine, installedDirectory, SERVICE } from './machine/installed.ts';
import type { AccessOptions } from './options/access.ts';
import { askPassword } from './password.ts';

/** The node to connect to when no URL is given. */
const DEFAULT_ADDRESS = '127.0.0.1:4001';

/** Timeout for the initial check that a node is reachable. */
const REACH_MS = 2000;

/** The nodes to connect to, and the credentials to use. */
export interface Destination extends AccessOptions {
  /** Whether to discover the other nodes of the cluster. Default true. */
  readonly discover?: boolean;
}

/**
 * Connects to a database on the nodes that the user specified.
 *
 * The client normally retries until a call times out. To report a wrong address or certificate
 * immediately, this function first checks that at least one node is reachable.
 *
 * @throws {QuorliteError} `address` if no node is reachable; `configuration` for an unreadable file
 */
export async function connectTo(destination: Destination, database = 'main'): Promise<HttpPort> {
  const port = portFor(await withPassword(destination), database);
  try {
    await Promise.any(port.nodes.map((node) => reach(port, node)));
    return port;
  } catch (cause) {
    const reasons = (cause as AggregateError).errors.map(messageOf);
    const named = port.nodes.join(' or ');
    await port.close();
    throw new QuorliteError('address', `Cannot connect to ${named}: ${reasons[0]}`, { cause });
  }
}

/**
 * Like `connectTo`, for a first request that a witness refuses. If the other nodes stay unknown,
 * that request says why.
 */
export async function connectToAll(destination: Destination): Promise<HttpPort> {
  const port = await connectTo(destination);
  await port.discover().catch(nullIf(isOperational));
  return port;
}

/** Prompts for the password if it is missing. Further connections then need no prompt. */
export async function withPassword<D extends Destination>(destination: D): Promise<D> {
  const { user } = destination;
  if (user === null || user.password !== null) return destination;
  return { ...destination, user: { ...user, password: await askPassword(user.user) } };
}

/** Like `connectTo`, but it sends nothing and does not prompt. */
export function portFor(destination: Destination, database = 'main'): HttpPort {
  const { token, user, discover = true } = destination;
  const password = user?.password ?? undefined;
  const credentials = { token: token ?? undefined, user: user?.user, password };
  const tls = tlsOf(destination);
  return portTo({ nodes: urlsOf(destination), database, discover, ...credentials, tls });
}

/** Returns the addresses as the user wrote them. They may contain a login. */
export function urlsOf({ url }: Destination): readonly string[] {
  return (url ?? DEFAULT_ADDRESS)
    .split(',')
    .map((node) => node.trim())
    .filter((node) => node !== '');
}

/**
 * Returns the destination of the one member that advertises `url`. A login in a given address of
 * the same scheme also applies to it.
 */
export function memberAt(destination: Destination, url: string): Destination {
  const usual = tlsOf(destination) === undefined ? 'http://' : 'https://';
  for (const given of urlsOf(destination)) {
    const [, scheme = usual, login] = /^(\w+:\/\/)?(.*@)/s.exec(given) ?? [];
    if (login !== undefined && url.startsWith(scheme))
      return { ...destination, url: scheme + login + url.slice(scheme.length), discover: false };
  }
  return { ...destination, url, discover: false };
}

/** Returns the TLS settings, or undefined if no TLS option was given. */
function tlsOf({ ca, cert, key, insecure }: AccessOptions): TlsOptions | undefined {
  if (key !== null && cert === null) {
    throw new QuorliteError('configuration', 'Cannot use --key without --cert');
  }
  if (ca === null && cert === null && !insecure) return undefined;
  const [authority, certificate, secret] = [ca, cert, key ?? cert].map(readText);
  return { ca: authority, cert: certificate, key: secret, insecure };
}

function readText(file: string | null): string | undefined {
  try {
    return file === null ? undefined : readPemFile(file);
  } catch (cause) {
    const text = `Cannot read ${file}: ${messageOf(cause)}`;
    throw new QuorliteError('configuration', text, { cause });
  }
}

/** Checks that a node is reachable. Throws if the connection or the TLS handshake fails. */
async function reach(port: HttpPort, node: string): Promise<void> {
  const outcome = await port.ask(node, '/readyz?noleader', REACH_MS);
  // A node that accepts the connection counts as reachable, even if it responds slowly.
  if (outcome.kind === 'answered' || (outcome.kind === 'lost' && outcome.timedOut)) return;
  const { reason } = outcome;
  const code = (reason as NodeJS.ErrnoException).code ?? '';
  if (code === 'ECONNREFUSED') {
    throw new Error(`connection refused; ${adviceIfRefused()}`);
  }
  if (/CERT|^UNABLE_TO_/.test(code)) {
    // Drop the advice that Node.js appends after the semicolon.
    const [problem] = reason.message.split(';');
    throw new Error(`${problem}; specify the CA certificate with --ca`);
  }
  if (code === 'ECONNRESET' && node.startsWith('http:')) {
    throw new Error('the node closed the connection; if it uses TLS, use an https:// URL');
  }
  throw reason;
}

function adviceIfRefused(): string {
  if (installedDirectory() === null)
    return (
      'start the node or `quorlite dev`, give the URL of a running node, ' +
      'or load the client.env of `quorlite init`'
    );
  if (findMachine()?.isPod === true) return "for this pod's node, see kubectl logs";
  return process.getuid?.() === 0
    ? `for this machine's node, see systemctl status ${SERVICE}`
    : "for this machine's node, run the command as root, or give --url and a login";
}
