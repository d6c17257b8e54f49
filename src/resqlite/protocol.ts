/** Additions to ReSqlite's protocol. A client that does not know them works all the same. */

/** Metadata of a request: a key from `newKey`, which makes it safe to send the request again. */
export const KEY_METADATA = 'quorlite-key';

/** Metadata of a response: the addresses of all members, separated by commas. */
export const MEMBERS_METADATA = 'quorlite-members';

/** The one command that is not SQL: `.remove host:port`. */
export const REMOVE_COMMAND: RegExp = /^\.remove\s+([^\s;]+);?$/;

/** The longest SQL text of a request, a little below the largest gRPC message. */
export const SQL_BYTES_MAX = 4_000_000;
