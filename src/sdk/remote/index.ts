/** The client for a remote cluster. It has the same interface as the embedded library. */

export * from '../api/index.ts';
export { type ErrorCode, QuorliteError } from '../../base/pure/errors.ts';
export { connect, type ConnectOptions } from './connect.ts';
export type { TlsOptions } from './credentials.ts';
export type { QueryLevel as ReadLevel } from '../api/options.ts';

// The client of release 0.1.
export type { NodeHash, NodeInfo, Verification } from './administration.ts';
// oxlint-disable-next-line typescript/no-deprecated
export { QuorliteClient } from './deprecated/client.ts';
export type * from './deprecated/types.ts';
// Both `export *` have this name. This one includes the options of the other.
export type { ReadOptions } from './deprecated/types.ts';
