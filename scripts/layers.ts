// The architecture, as data. A layer is a folder of src/ with one responsibility. It may import
// only itself and the layers in its `imports`, which must be listed above it. When you add a
// dependency, give the reason here.

/** What one layer may use. */
export interface Layer {
  /** The other layers it may import. */
  readonly imports: readonly string[];
  /** The layer is pure and synchronous: it imports no packages and no Node modules. */
  readonly pure?: true;
}

/** Every layer of src/; `index.ts` is the embedded library, the one file that is in no folder. */
export const LAYERS: Readonly<Record<string, Layer>> = {
  base: { imports: [], pure: true },

  // Creates tracing spans if the application uses OpenTelemetry.
  trace: { imports: ['base'] },

  raft: { imports: ['base'], pure: true },
  // Shares the log, the effects and their bookkeeping with `raft`.
  chain: { imports: ['base', 'raft'], pure: true },
  sql: { imports: [], pure: true },
  command: { imports: ['base'], pure: true },
  result: { imports: ['base'], pure: true },
  // Rights on tables are part of a request (`command`).
  access: { imports: ['base', 'command'] },

  storage: { imports: ['base', 'raft'] },
  // Uses the value encoding of `result` and the log index type of `raft`.
  changes: { imports: ['base', 'raft', 'result', 'sql', 'storage'] },
  // Used by the peer and client listeners (`peer`, `serve`); passed through `host` and `db`.
  tls: { imports: ['base'] },
  // Loads the gRPC packages, so other layers import it only when gRPC is asked for.
  grpc: { imports: ['base'] },
  // One transport reads its `.proto` file (`grpc`). `library` and `cli` choose the transport.
  peer: { imports: ['base', 'raft', 'chain', 'tls', 'grpc'] },
  // Writers of results read rows from the engine's heap through an interface of `result`.
  engine: { imports: ['base', 'result'] },
  // Presents page versions to SQLite as files (`engine`), and writes them to disk (`storage`).
  pages: { imports: ['base', 'storage', 'engine'] },
  // Scans statements for keywords (`sql`) to check the client's permissions.
  execute: { imports: ['base', 'sql', 'command', 'result', 'changes', 'engine'] },
  // Converts values of JavaScript and SQLite by the rules of `command`, as `api` does.
  functions: { imports: ['base', 'command', 'engine'] },

  replica: { imports: ['base', 'raft', 'chain', 'storage', 'peer'] },
  // Implements the replica's state machine interface for a database, using the layers above.
  machine: {
    imports: [
      'base',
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
  // The host creates cores (`raft`) for its replicas and reads their configurations.
  host: { imports: ['base', 'raft', 'chain', 'storage', 'tls', 'peer', 'replica'] },
  // `quorlite/raft`: exports the core and its ports, and runs an application's machine on a host.
  consensus: { imports: ['base', 'raft', 'storage', 'peer', 'replica', 'host'] },

  // A database's status includes members and roles (`raft`). Requests between nodes are sent as
  // calls (`peer`).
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

  // Sends statements (`command`), detects parameters inside quotes (`sql`), and uses the types for
  // users (`access`).
  api: { imports: ['base', 'trace', 'sql', 'command', 'changes', 'access'] },

  // Reads the catalog table from results (`result`), even on a stopped node (`machine`). Creates
  // groups (`raft`, `host`), and reuses the file helpers of `api`.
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
    ],
  },

  // Protocols call `db` with statements (`command`) and result formats (`result`). Hrana detects
  // SQL with more than one statement (`sql`).
  serve: {
    imports: [
      'base',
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
  // Builds its own requests and sends them through `api`.
  libsql: { imports: ['base', 'command', 'api'] },
  // Reuses the file-saving helper of `api`.
  archive: { imports: ['base', 'db', 'api'] },
  // Reuses the abortable wait of `api`.
  discovery: { imports: ['base', 'api'] },
  // Sinks are configured in the database settings (`command`).
  sinks: { imports: ['base', 'command', 'changes', 'db'] },
  // Reads the application's schema (`sql`), locks its file (`storage`), and keeps its rows in
  // databases (`db`, `catalog`). Has metrics of its own (`serve`).
  sidecar: {
    imports: ['base', 'sql', 'command', 'result', 'storage', 'changes', 'db', 'catalog', 'serve'],
  },
  // Assembles a node, including the client listener (`serve`), backups (`archive`) and `discovery`.
  library: {
    imports: [
      'base',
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
  client: { imports: ['base', 'trace', 'command', 'changes', 'api'] },
  // An example application of `consensus`. Reuses pragma rules (`execute`) and gRPC (`serve`).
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
  // `quorlite/craq`: objects in tables (`api`), or in stores on a host of their own, which applies
  // commands as `consensus` does.
  craq: { imports: ['base', 'chain', 'storage', 'peer', 'replica', 'host', 'consensus', 'api'] },
  // The shell splits scripts into statements (`sql`). `recover` works directly on a stopped node's
  // files (`catalog`). The help text lists all permissions (`access`).
  // `doctor` checks the files that a node would read (`storage`, `archive`, `sinks`).
  cli: {
    imports: [
      'base',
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
  // Exports the types for user-defined functions (`functions`).
  'index.ts': { imports: ['base', 'functions', 'api', 'library'] },
};

/** What every test and suite may import besides its layer and that layer's imports. */
export const TEST_IMPORTS: readonly string[] = ['base'];
