import type { Command } from 'commander';

import { addGoCommand, addGroup, type GoCommandSpec } from '../../command.ts';

const COMMON = `
":1234" means 127.0.0.1:1234. There is no login and no encryption.
See quorlite help key-value.md.
`;

const COMMANDS: readonly Omit<GoCommandSpec, 'about'>[] = [
  {
    name: 'coordinator',
    summary: 'Manage a replication chain, and forward writes to its first node.',
    usage: '[flags]',
    notes: `Flags:
  -a ADDRESS      listen address (default: :1234)
  -p ADDRESS      advertised address (default: same as -a)
  -c ADDRESS      an existing coordinator to join, for redundancy
  -f DIRECTORY    data directory (default: craq-coordinator-<port>)
  -transport NAME tcp (default), grpc or http; the same for all processes of a chain
`,
    run: async (all) => (await import('./processes.ts')).runCoordinator(all),
  },
  {
    name: 'node',
    summary: 'Store key-value pairs as a member of a replication chain.',
    usage: '[flags]',
    notes: `Flags:
  -a ADDRESS      listen address (default: :1235)
  -p ADDRESS      advertised address (default: same as -a)
  -c ADDRESS      the coordinator (default: :1234)
  -f DIRECTORY    data directory (default: craq.db)
  -store NAME     sqlite (default), lmdb, memory, or the path of a module
  -versions WHEN  load version numbers at "start" (default) or on "demand"
  -transport NAME tcp (default), grpc or http; the same for all processes of a chain
  -position N     join the chain at this place; 1 is the head (default: the tail)
`,
    run: async (all) => (await import('./processes.ts')).runNode(all),
  },
  {
    name: 'client',
    summary: 'Read and write key-value pairs.',
    usage: '[flags] <command>',
    notes: `Commands:
  read KEY [VERSION]   readall   version KEY
  write|append|prepend KEY VALUE   delete KEY
  increment|decrement KEY [AMOUNT]   test-and-set KEY VERSION VALUE
  status   remove NODE

Flags:
  -c ADDRESS            the coordinator or node to send writes to (default: :1234)
  -n ADDRESS            the node to send reads to (default: :1235)
  -eventual             read any committed version
  -max-staleness-ms N   read a version that was current at most N ms ago
  -max-lag N            read a version that is at most N log entries behind
`,
    run: async (all) => (await import('./client.ts')).runClient(all),
  },
];

/** Adds `quorlite craq` and its subcommands, which accept the same flags as go-craq. */
export function addCraqCommands(program: Command, onExit: (code: number) => void): void {
  const group = addGroup(program, 'craq', 'Run a key-value chain, as go-craq does.');
  for (const spec of COMMANDS) {
    addGoCommand(group, { ...spec, about: 'see below', notes: spec.notes + COMMON }, onExit);
  }
}
