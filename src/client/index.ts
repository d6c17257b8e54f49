/** The client for a remote cluster. It has the same interface as the embedded library. */

export * from '../api/index.ts';
export { type ErrorCode, QuorliteError } from '../base/errors.ts';
export { connect, type ConnectOptions } from './connect.ts';
export type { TlsOptions } from './credentials.ts';
