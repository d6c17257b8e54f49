// The architecture, as data. A layer is a folder of src/ with one responsibility; it may import
// itself and the layers on its line, and nothing else of ours. Layers stand in the order in which
// imports may go: a layer names only layers above it. A new dependency is a decision: make it here,
// with its reason.

/** What one layer may use. */
export interface Layer {
  /** The other layers it may import. */
  readonly imports: readonly string[];
  /** Pure and synchronous: it imports no package and nothing of Node's. */
  readonly pure?: true;
}

/** Every layer of src/; `index.ts` is the embedded library, the one file that is in no folder. */
export const LAYERS: Readonly<Record<string, Layer>> = {
  base: { imports: [], pure: true },

  // Spans, when the application has OpenTelemetry.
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
  // Values are written as in results (`result`); entries (`raft`) have changes.
  changes: { imports: ['base', 'raft', 'result', 'sql', 'storage'] },
  // Listeners for nodes (`peer`) and clients (`serve`) use it; a node is given it (`host`, `db`).
  tls: { imports: ['base'] },
  // Loads the gRPC packages, so other layers import it only when gRPC is asked for.
  grpc: { imports: ['base'] },
  // One transport reads its `.proto` file (`grpc`). `library` and `cli` choose the transport.
  peer: { imports: ['base', 'raft', 'chain', 'tls', 'grpc'] },
  // Writers of results read rows from the engine's heap through an interface of `result`.
  engine: { imports: ['base', 'result'] },
  // Page versions are files to SQLite (`engine`), and end up on the disk (`storage`).
  pages: { imports: ['base', 'storage', 'engine'] },
  // Looks for keywords in a statement (`sql`), to judge what its client may use.
  execute: { imports: ['base', 'sql', 'command', 'result', 'changes', 'engine'] },
  // Converts values of JavaScript and SQLite by the rules of `command`, as `api` does.
  functions: { imports: ['base', 'command', 'engine'] },

  replica: { imports: ['base', 'raft', 'chain', 'storage', 'peer'] },
  // The replica's port for a database, with everything above behind it.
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
  // The host makes cores (`raft`) for its replicas and reads their configurations.
  host: { imports: ['base', 'raft', 'chain', 'storage', 'tls', 'peer', 'replica'] },
  // `quorlite/raft`: exports the core and its ports, and runs an application's machine on a host.
  consensus: { imports: ['base', 'raft', 'storage', 'peer', 'replica', 'host'] },

  // Members and roles (`raft`) are part of what a database tells about itself; questions between
  // databases travel as calls (`peer`).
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

  // Statements (`command`) are what its port takes. Looks for values that stand in quotes (`sql`).
  // Shows users as nodes describe them (`access`).
  api: { imports: ['base', 'trace', 'sql', 'command', 'changes', 'access'] },

  // Reads its table from results (`result`), also that of a node that does not run (`machine`); a
  // group has founders (`raft`) and a node (`host`). Writes files as `api` does.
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

  // Statements (`command`) and result formats (`result`) are what a protocol asks `db` with. Hrana
  // tells texts with one statement from others (`sql`).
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
  // Makes requests of its own for the port of `api`.
  libsql: { imports: ['base', 'command', 'api'] },
  // Saves files as `api` does.
  archive: { imports: ['base', 'db', 'api'] },
  // Ends a wait as `api` does.
  discovery: { imports: ['base', 'api'] },
  // What a sink wants is a setting of its database (`command`).
  sinks: { imports: ['base', 'command', 'changes', 'db'] },
  // Reads the application's schema (`sql`), locks its file (`storage`), and keeps its rows in
  // databases (`db`, `catalog`). Has metrics of its own (`serve`).
  sidecar: {
    imports: ['base', 'sql', 'command', 'result', 'storage', 'changes', 'db', 'catalog', 'serve'],
  },
  // Puts a node together: the listener for clients (`serve`), backups (`archive`) and `discovery`
  // are parts of it.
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
  // The example of `consensus`. Shares rules for pragmas (`execute`) and gRPC services (`serve`).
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
  // The shell splits scripts into statements (`sql`). `recover` is for a node that does not run, so
  // there is no API in between (`catalog`). Its help names all permissions (`access`).
  cli: {
    imports: [
      'base',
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
  // Types for modules with functions (`functions`).
  'index.ts': { imports: ['base', 'functions', 'api', 'library'] },
};

/** What every test and suite may import besides its layer and that layer's imports. */
export const TEST_IMPORTS: readonly string[] = ['base'];
