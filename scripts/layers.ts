// Defines which layers may import which. A layer is a folder of src/ with one responsibility. It
// may import only its own files and the layers in its `imports`, which must be listed above it.
// When you add a dependency, give the reason here.

/** The import rules of one layer. */
export interface Layer {
  /** The other layers it may import. */
  readonly imports: readonly string[];
  /** The layer is pure and synchronous: it imports no packages and no Node modules. */
  readonly pure?: true;
}

/** The layers of src/, by folder name. The entry point `index.ts` counts as a layer of its own. */
export const LAYERS: Readonly<Record<string, Layer>> = {
  base: { imports: [], pure: true },

  // Layers import this one to find a file of the package, such as the module of a worker thread.
  package: { imports: ['base'] },

  // Creates tracing spans if the application uses OpenTelemetry.
  trace: { imports: ['base'] },

  raft: { imports: ['base'], pure: true },
  // Implements chain replication. Imports `raft` to reuse code such as the log.
  chain: { imports: ['base', 'raft'], pure: true },
  sql: { imports: [], pure: true },
  command: { imports: ['base'], pure: true },
  result: { imports: ['base'], pure: true },
  // Imports `command` for the type that describes a client's table permissions.
  access: { imports: ['base', 'command'] },

  storage: { imports: ['base', 'raft'] },
  // Uses the value encoding of `result` and the log index type of `raft`.
  changes: { imports: ['base', 'raft', 'result', 'sql', 'storage'] },
  // The `peer` and `serve` layers use TLS for their listeners. The `host` and `db` layers import
  // this layer only to pass the TLS settings along.
  tls: { imports: ['base'] },
  // Importing this layer loads the gRPC packages, so other layers do so only when gRPC is enabled.
  grpc: { imports: ['base', 'package'] },
  // Connects nodes to each other. Imports `grpc` to load the `.proto` file of the gRPC transport.
  peer: { imports: ['base', 'package', 'raft', 'chain', 'tls', 'grpc'] },
  // Imports `result` for the `RowSource` interface, which this layer implements to expose rows.
  engine: { imports: ['base', 'result'] },
  // Keeps multiple versions of each database page. Imports `storage` to write the pages to disk,
  // and `engine` for the virtual file interface through which SQLite accesses them.
  pages: { imports: ['base', 'storage', 'engine'] },
  // Imports `sql` to scan statements for keywords when it checks the client's permissions.
  execute: { imports: ['base', 'sql', 'command', 'result', 'changes', 'engine'] },
  // Imports `command` to convert between JavaScript and SQLite values, as the `api` layer does.
  functions: { imports: ['base', 'package', 'command', 'engine'] },

  replica: { imports: ['base', 'raft', 'chain', 'storage', 'peer'] },
  // Implements the state machine interface of the `replica` layer for a SQLite database.
  machine: {
    imports: [
      'base',
      'package',
      'raft',
      'command',
      'result',
      'storage',
      'engine',
      'changes',
      'pages',
      'execute',
      'functions',
      'replica',
    ],
  },
  // Imports `raft` to create a `Raft` instance for each replica, and to read the Raft membership.
  host: { imports: ['base', 'raft', 'chain', 'storage', 'tls', 'peer', 'replica'] },
  // Published as `quorlite/raft`. Exports the Raft core and its interfaces, and runs an
  // application's state machine.
  consensus: { imports: ['base', 'raft', 'storage', 'peer', 'replica', 'host'] },

  // Imports `raft` for the types that describe cluster members and their roles. Imports `peer` to
  // send requests to other nodes.
  db: {
    imports: [
      'base',
      'raft',
      'tls',
      'peer',
      'command',
      'changes',
      'functions',
      'replica',
      'machine',
      'host',
    ],
  },

  // Imports `command` to send statements, and `access` for the types that describe users. Imports
  // `sql` to reject a statement that has a parameter placeholder inside a quoted string.
  // Imports `storage` to sync the directory of a saved backup.
  api: { imports: ['base', 'trace', 'sql', 'command', 'storage', 'changes', 'access'] },

  // Upgrades a data directory of release 0.1. Imports `sql` and `command` to execute its log,
  // `peer` to find nodes that still run it, and the others to write today's files.
  upgrade: {
    imports: [
      'base',
      'raft',
      'sql',
      'command',
      'storage',
      'peer',
      'pages',
      'machine',
      'host',
      'db',
    ],
  },

  // Maintains the table that lists all databases. Imports `result` to read that table, and
  // `machine` to read it while the node is stopped. Imports `raft` and `host` to create replication
  // groups, and `api` for file helpers. Imports `upgrade` to run it when a node starts.
  catalog: {
    imports: [
      'base',
      'raft',
      'chain',
      'command',
      'result',
      'access',
      'machine',
      'host',
      'db',
      'api',
      'upgrade',
    ],
  },

  // Implements the client protocols. They build requests with `command`, run them with `db`, and
  // encode the rows with `result`. They use `sql` to split SQL text into statements.
  serve: {
    imports: [
      'base',
      'package',
      'trace',
      'sql',
      'tls',
      'grpc',
      'command',
      'result',
      'changes',
      'db',
      'access',
    ],
  },
  // Imports `command` to build requests and `api` to send them.
  libsql: { imports: ['base', 'command', 'api'] },
  // Reuses the file-saving helper of `api`.
  archive: { imports: ['base', 'db', 'api'] },
  // Imports `api` for its helper that stops waiting for a promise when a signal is aborted.
  discovery: { imports: ['base', 'api'] },
  // Delivers row changes to external destinations, called sinks. Imports `command` for the
  // definition of a sink's settings.
  sinks: { imports: ['base', 'command', 'changes', 'db'] },
  // Imports `sql` to read the application's schema, and `storage` to lock the application's file.
  // Imports `db` and `catalog` to store the replicated rows. Imports `serve` to expose metrics.
  sidecar: {
    imports: [
      'base',
      'package',
      'sql',
      'command',
      'result',
      'storage',
      'changes',
      'db',
      'catalog',
      'serve',
    ],
  },
  // Assembles a node. Imports `serve` for the client listener, `archive` for backups, and
  // `discovery` to find peers. Imports `sql` to split texts for the deprecated `openNode`.
  library: {
    imports: [
      'base',
      'sql',
      'package',
      'command',
      'changes',
      'result',
      'access',
      'host',
      'db',
      'catalog',
      'serve',
      'api',
      'archive',
      'discovery',
      'sinks',
      'sidecar',
      'tls',
      'peer',
    ],
  },
  // Imports `sql` to split texts for the deprecated `QuorliteClient`.
  client: { imports: ['base', 'trace', 'sql', 'command', 'changes', 'api'] },
  // An example application of the `consensus` layer. Imports `execute` to decide which PRAGMAs are
  // allowed, and `serve` to run a gRPC server.
  resqlite: {
    imports: [
      'base',
      'sql',
      'storage',
      'engine',
      'execute',
      'functions',
      'consensus',
      'grpc',
      'serve',
    ],
  },
  // A chain-replicated object store, published as `quorlite/craq`. Imports `api` to keep objects in
  // SQL tables. Imports `consensus` to run a key-value store as a replicated state machine.
  craq: { imports: ['base', 'chain', 'storage', 'peer', 'replica', 'host', 'consensus', 'api'] },
  // Imports `sql` to split SQL scripts into statements, `catalog` to recover a stopped node's
  // files, and `access` to list the permissions in the help text. The `doctor` command imports
  // `storage`, `archive` and `sinks` to check a node's data and configuration files. Imports
  // `upgrade` to accept the command line of a node from release 0.1.
  cli: {
    imports: [
      'base',
      'upgrade',
      'package',
      'storage',
      'archive',
      'sinks',
      'changes',
      'sql',
      'tls',
      'peer',
      'access',
      'catalog',
      'serve',
      'api',
      'discovery',
      'sidecar',
      'library',
      'client',
      'resqlite',
      'craq',
    ],
  },
  // Imports `functions` to export the types for user-defined SQL functions.
  'index.ts': { imports: ['base', 'functions', 'api', 'library'] },
};

/** The layers that any test may import, in addition to those that its own layer may import. */
export const TEST_IMPORTS: readonly string[] = ['base'];
