import { createHash } from 'node:crypto';
import { isIP } from 'node:net';
import { checkServerIdentity, type ConnectionOptions } from 'node:tls';

import { messageOf } from '../../base/pure/errors.ts';
import { readSettingsFile } from '../../base/system/settings-file.ts';
import type { SinkSettings } from '../../sqlite/request/sink-settings.ts';
import { type Connection, loadNats, type Nats, type Streams } from './nats-client.ts';
import type { Place, Target } from './target.ts';
import { tlsOf } from './tls.ts';

/** The default subject, used if the URL has none. */
const SUBJECT = 'quorlite';

/** `nats://LOGIN@HOST:PORT,HOST:PORT/SUBJECT`. The class `URL` rejects several hosts. */
const URL_PARTS = /^(\w+):\/\/(?:([^/]*)@)?([^/?#]*)([^?#]*)/;

/** Space for the header with the message's id, which counts against the server's limit. */
const HEADER_BYTES = 128;

/** The longest name in a subject. The server closes a connection whose subject is too long. */
const TOKEN_LENGTH_MAX = 255;

/** The most copies of a stream that the sink creates in a NATS cluster. */
const REPLICAS_MAX = 3;

/**
 * Publishes to NATS JetStream, and creates a stream for the subject if there is none. It takes one
 * message at a time: JetStream can reject a message and store the next one.
 */
export async function openNats(url: string, sink: SinkSettings, place: Place): Promise<Target> {
  const nats = await loadNats();
  const connection = await connect(nats, url, sink);
  try {
    const { timeoutMs: timeout, envelope, tables, match, rowidsOnly, service } = sink;
    const root = URL_PARTS.exec(url)?.[4]?.replaceAll('/', '') || SUBJECT;
    const subject = `${root}.${tokenOf(place.database)}`;
    const { streams } = await nats.jetstreamManager(connection, { checkAPI: false, timeout });
    const filter = envelope === 'debezium' ? `${subject}.*` : subject;
    const bytesMax = await prepareStream(streams, connection, { root, filter });
    // JetStream drops a message whose id it knows. So the id covers all that decides the content.
    const content = [envelope, tables, match, rowidsOnly, service, bytesMax, sink.bytesMax];
    const source = JSON.stringify([place.sinkId, subject, content]);
    const prefix = createHash('sha256').update(source).digest('base64url').slice(0, 22);
    const client = nats.jetstream(connection, { timeout });
    return {
      shape: { bytesMax: bytesMax - HEADER_BYTES, isBatched: false },
      async send({ messages }) {
        for (const { id, table, text } of messages) {
          const to = table === null ? subject : `${subject}.${tokenOf(table)}`;
          await client.publish(to, text, { msgID: `${prefix} ${id}` });
        }
      },
      close: () => connection.close(),
    };
  } catch (error) {
    await connection.close();
    throw error;
  }
}

async function connect(nats: Nats, url: string, sink: SinkSettings): Promise<Connection> {
  const [, scheme, login = '', hosts = ''] = URL_PARTS.exec(url) ?? [];
  const options = {
    servers: hosts.split(','),
    name: 'quorlite',
    // The delivery retries, and knows which message is next.
    reconnect: false,
    timeout: sink.timeoutMs,
    ...loginOf(login),
    ...(sink.credentialsFile === '' ? {} : authenticatorOf(nats, sink.credentialsFile)),
  };
  // With the option `tls`, the client refuses a server without TLS. Without it, the client uses
  // TLS if the server offers it, but trusts only Node's authorities.
  const secure = (): Promise<Connection> =>
    nats.connect({ ...options, tls: { ...tlsOf(sink), ...identityOf(options.servers, sink) } });
  if (scheme === 'tls') return secure();
  if (sink.caFile === '' && sink.certFile === '' && sink.serverName === '' && !sink.insecure)
    return nats.connect(options).catch((error: unknown) => {
      if (!/certificate/i.test(messageOf(error))) throw error;
      return secure();
    });
  return secure();
}

/** For an IP address, the client expects a certificate for `localhost`. Expect the addresses. */
function identityOf(servers: readonly string[], { serverName }: SinkSettings): ConnectionOptions {
  const hosts = servers.map((server) => server.replaceAll(/^\[|\]?(?::\d+)?$/g, ''));
  const addresses = hosts.filter((host) => isIP(host) !== 0);
  if (serverName !== '' || addresses.length === 0) return {};
  return {
    checkServerIdentity: (name, certificate) => {
      const names = name === 'localhost' && !hosts.includes(name) ? addresses : [name];
      const errors = names.map((one) => checkServerIdentity(one, certificate));
      return errors.includes(undefined) ? undefined : errors[0];
    },
  };
}

/** A login without a password is a token, as in NATS's own URLs, or a user who needs none. */
function loginOf(login: string): object {
  if (login === '') return {};
  const [user, ...rest] = login.split(':').map(decodeURIComponent);
  return rest.length === 0 ? { user, pass: '', token: user } : { user, pass: rest.join(':') };
}

function authenticatorOf(nats: Nats, file: string): object {
  const text = readSettingsFile(file);
  const authenticator = text.includes('-----BEGIN')
    ? nats.credsAuthenticator(Buffer.from(text))
    : nats.nkeyAuthenticator(Buffer.from(text.trim()));
  return { authenticator };
}

/** Creates a stream if none stores `filter`. Returns the size of the largest allowed message. */
async function prepareStream(
  streams: Streams,
  { info }: Connection,
  { root, filter }: { readonly root: string; readonly filter: string },
): Promise<number> {
  const payloadMax = info?.max_payload ?? Infinity;
  try {
    const names = await streams.names(filter).next();
    if (names.length === 0) {
      const replicas = Math.min(REPLICAS_MAX, info?.connect_urls?.length || 1);
      const stream = { name: tokenOf(root), subjects: [root, `${root}.>`] };
      // One server can announce several addresses, and not every server runs JetStream.
      await streams.add({ ...stream, num_replicas: replicas }).catch((error: unknown) => {
        if (!/replicas|peers|insufficient/.test(messageOf(error))) throw error;
        return streams.add(stream);
      });
    }
    const found = await Promise.all(names.map((name) => streams.info(name)));
    const limits = found.map(({ config }) => config.max_msg_size).filter((limit) => limit > 0);
    return Math.min(payloadMax, ...limits);
  } catch (error) {
    // An account that may only publish uses the stream that its administrator has made.
    if (/permissions violation/i.test(messageOf(error))) return payloadMax;
    throw error;
  }
}

/** Replaces the characters that a token of a subject cannot have. */
function tokenOf(name: string): string {
  return name.replaceAll(/[\s.*>]/g, '_').slice(0, TOKEN_LENGTH_MAX) || '_';
}
