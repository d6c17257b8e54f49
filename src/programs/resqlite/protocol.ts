/** Optional extensions to ReSqlite's protocol. Clients that do not support them still work. */

/** The gRPC request header for an idempotency key, which makes it safe to resend the request. */
export const KEY_METADATA = 'quorlite-key';

/** The gRPC response header that lists the addresses of all members, separated by commas. */
export const MEMBERS_METADATA = 'quorlite-members';

/** The header of a call between nodes: the ids of the caller's and receiver's data directories. */
export const NODES_METADATA = 'quorlite-nodes';

/** Matches `.remove host:port`, the only command that is not SQL. */
export const REMOVE_COMMAND: RegExp = /^\.remove\s+([^\s;]+);?$/;

/** Maximum size of a request's SQL text. It is slightly below gRPC's message size limit. */
export const SQL_BYTES_MAX = 4_000_000;
