import { Readable } from 'node:stream';

import { saveFile } from '../../../base/system/save-file.ts';
import type { HttpPort } from '../../../sdk/remote/http-port.ts';
import { outline } from '../outline.ts';
import { formatRows } from '../rows.ts';
import { type DotCommand, refusal, type Shell, joinArguments } from './command.ts';

const ASK_MS = 10_000;

/** The endpoints that `.sysdump` requests from every node. */
const DIAGNOSTICS = ['/status?pretty', '/nodes?pretty&nonvoters', '/readyz', '/debug/vars'];

/** Commands that inspect and manage the cluster. */
export const CLUSTER_COMMANDS: readonly DotCommand[] = [
  {
    name: '.nodes',
    usage: '[all]',
    about: 'Show the voting nodes, or all nodes',
    words: ['all'],
    run: showNodes,
  },
  {
    name: '.leader',
    usage: '',
    about: 'Show the leader',
    run: async ({ session, client }) => {
      const leader = (await client.port.administration.nodes()).find((node) => node.leader);
      const text = leader === undefined ? 'No leader is known.' : `${leader.id} ${leader.url}`;
      session.write(`${text}\n`);
    },
  },
  {
    name: '.ready',
    usage: '',
    about: 'Show whether the node is ready for requests',
    run: async ({ session, client }) => {
      const outcome = await client.port.ask(null, '/readyz', ASK_MS);
      const isReady = outcome.kind === 'answered' && outcome.status === 200;
      session.write(isReady ? 'ready\n' : 'not ready\n');
    },
  },
  {
    name: '.status',
    usage: '[KEY]',
    about: "Show the node's status, or one part of it, such as store.raft",
    run: showDocument('/status'),
  },
  {
    name: '.expvar',
    usage: '[KEY]',
    about: 'Show the internal statistics of the node, or only those under KEY',
    run: showDocument('/debug/vars'),
  },
  {
    name: '.extensions',
    usage: '',
    about: 'Show the loaded SQLite extensions',
    run: async ({ session, client }) => {
      const status = await client.port.administration.status();
      const { extensions } = status as { readonly extensions?: { readonly names?: string[] } };
      session.write((extensions?.names ?? []).map((name) => `${name}\n`).join(''));
    },
  },
  {
    name: '.snapshot',
    usage: '[NUMBER]',
    about: "Compact the node's log, keeping NUMBER entries",
    run: async ({ client }, [text]) => {
      if (text !== undefined && !/^\d{1,15}$/.test(text)) {
        throw refusal('Cannot run .snapshot: specify the number of log entries to keep');
      }
      await client.port.administration.snapshot(text === undefined ? null : Number(text));
    },
  },
  {
    name: '.reap',
    usage: '',
    about: 'Have the node remove old snapshots',
    run: async ({ session, client }) => {
      const { snapshots_reaped: snapshots, wals_checkpointed: logs } =
        await client.port.administration.reap();
      session.write(`snapshots reaped: ${snapshots}, WALs checkpointed: ${logs}\n`);
    },
  },
  {
    name: '.stepdown',
    usage: '[NODE]',
    about: 'Transfer leadership to NODE (default: chosen automatically)',
    run: async ({ client }, [id]) => {
      await client.port.administration.transferLeadership(id ?? null);
    },
  },
  {
    name: '.remove',
    usage: 'NODE',
    about: 'Remove NODE from the cluster permanently',
    run: async ({ client }, args) => {
      await client.port.administration.remove(joinArguments(args, '.remove', 'a node id'));
    },
  },
  {
    name: '.sysdump',
    usage: 'FILE',
    about: 'Save diagnostics from all nodes to FILE',
    run: async ({ client: { port } }, args) => {
      const file = joinArguments(args, '.sysdump', 'a file');
      await port.discover();
      await saveFile(file, Readable.from(diagnose(port), { objectMode: false }));
    },
  },
];

async function showNodes({ session, client }: Shell, [which]: readonly string[]): Promise<void> {
  const nodes = await client.port.administration.nodes();
  const rows = nodes
    .filter(({ voter }) => voter || which === 'all')
    .map((node) => [
      node.id,
      node.url,
      node.peerAddress,
      node.witness ? 'witness' : node.leader ? 'leader' : node.voter ? 'voter' : 'replica',
      node.reachable ? 'yes' : `no: ${node.error}`,
      node.version,
    ]);
  const columns = ['id', 'clients', 'peers', 'role', 'reachable', 'version'];
  session.write(formatRows({ columns, rows }, session.format));
}

/** Returns a command that prints the JSON at `target`, or the part selected by a dotted path. */
function showDocument(target: string): DotCommand['run'] {
  return async ({ session, client }, [path = '']) => {
    let document = await client.port.administration.get(target);
    for (const name of path.split('.').filter((part) => part !== '')) {
      const members = (typeof document === 'object' ? document : null) ?? {};
      if (!Object.hasOwn(members, name)) throw refusal(`Cannot show ${path}: there is no ${name}`);
      document = (members as Readonly<Record<string, unknown>>)[name];
    }
    session.write(path === '' ? outline(document) : outline({ [path]: document }));
  };
}

async function* diagnose(port: HttpPort): AsyncGenerator<string> {
  for (const node of port.nodes) {
    for (const target of DIAGNOSTICS) {
      const outcome = await port.ask(node, target, ASK_MS);
      const isAnswered = outcome.kind === 'answered';
      yield `\n${'='.repeat(40)}\nURL: ${node}${target}\n`;
      yield `Status: ${isAnswered ? outcome.status : outcome.reason.message}\n\n`;
      if (isAnswered) yield `${outcome.text}\n`;
    }
  }
}
