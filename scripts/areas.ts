// The import rules of src/. docs/ARCHITECTURE.md says what each area is for.

/** The folders of src/. An area may import only itself and the areas before it. */
export const AREAS: readonly string[] = [
  'base',
  'replication',
  'sqlite',
  'database',
  'cluster',
  'server',
  'sdk',
  'node',
  'apps',
];

/** The folders that are pure and synchronous. They may import only each other. */
export const PURE: readonly string[] = [
  'base/pure',
  'replication/raft',
  'replication/chain',
  'sqlite/text',
  'sqlite/request',
  'sqlite/result',
];
