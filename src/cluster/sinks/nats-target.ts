import { QuorliteError } from '../../base/pure/errors.ts';
import type { Message } from './envelopes.ts';
import type { Place, Target } from './target.ts';

/** The default subject, used if the URL `nats://HOST:PORT/SUBJECT` has none. */
const SUBJECT = 'quorlite';

/** Characters that are not allowed in a token of a NATS subject. */
const SPECIAL = /[\s.*>]/g;

/**
 * Publishes each message to NATS JetStream, creating a stream for the subject if necessary.
 * JetStream discards duplicates that arrive within two minutes.
 */
export async function openNats(given: string, { database, sinkId }: Place): Promise<Target> {
  const { connect, jetstream, jetstreamManager } = await loadNats();
  const url = new URL(given);
  const root = url.pathname.replaceAll('/', '') || SUBJECT;
  const { username: user, password: pass } = url;
  const login =
    user === '' ? {} : { user: decodeURIComponent(user), pass: decodeURIComponent(pass) };
  // The caller retries, so automatic reconnection is not needed.
  const connection = await connect({ servers: url.host, reconnect: false, ...login });
  try {
    const manager = await jetstreamManager(connection);
    const subject = `${root}.${database.replaceAll(SPECIAL, '_')}`;
    await manager.streams.find(subject).catch(async () => {
      const name = root.replaceAll(SPECIAL, '_');
      await manager.streams.add({ name, subjects: [root, `${root}.>`] });
    });
    const client = jetstream(connection);
    const publish = ({ id, table, text }: Message): Promise<unknown> => {
      const to = table === null ? subject : `${subject}.${table.replaceAll(SPECIAL, '_')}`;
      return client.publish(to, text, { msgID: `${database} ${sinkId} ${id}` });
    };
    return {
      async send({ messages }) {
        // Publishing concurrently is safe, because one NATS connection preserves message order.
        await Promise.all(messages.map(publish));
      },
      close: () => connection.close(),
    };
  } catch (error) {
    await connection.close();
    throw error;
  }
}

/** A connection to a NATS server. */
export interface Connection {
  close(): Promise<void>;
}

/** The parts of the NATS packages that we use. Their own declarations fail our type check. */
export interface Nats {
  readonly connect: (options: Readonly<Record<string, unknown>>) => Promise<Connection>;
  readonly jetstream: (connection: Connection) => {
    publish(subject: string, text: string, options: { readonly msgID: string }): Promise<unknown>;
  };
  readonly jetstreamManager: (connection: Connection) => Promise<{
    readonly streams: {
      find(subject: string): Promise<string>;
      add(stream: {
        readonly name: string;
        readonly subjects: readonly string[];
      }): Promise<unknown>;
    };
  }>;
}

const PACKAGES = ['@nats-io/transport-node', '@nats-io/jetstream'];

/** Loads the optional NATS packages on demand. */
export async function loadNats(): Promise<Nats> {
  try {
    const modules = await Promise.all(PACKAGES.map((name) => import(name) as Promise<object>));
    return Object.assign({}, ...modules) as Nats;
  } catch (cause) {
    const text = `Cannot use NATS: install the packages ${PACKAGES.join(' and ')}`;
    throw new QuorliteError('configuration', text, { cause });
  }
}
