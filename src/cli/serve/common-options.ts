/** The options that the short help of each kind of node lists. */
export const COMMON_NODE_OPTIONS = [
  'data',
  'peer',
  'join',
  'bootstrapExpect',
  'clusterSecretFile',
  'archive',
  'config',
] as const;
