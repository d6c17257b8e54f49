/**
 * The binary format (little endian) in which a node forwards `Work` to the leader.
 *
 *     u8     version              1, or 2 or 3 if older nodes must reject the request
 *     varint header bytes         header length; readers skip fields that they do not know
 *       u32  format               result format (result/format.ts)
 *       u8   flags                1 transaction, 2 rows, 4 describes (version 2)
 *     varint number of texts, each text: varint bytes, UTF-8
 *     varint number of statements, each:
 *       varint index of its text  (each SQL text is stored once)
 *       varint positional * 2 + (1 when named values follow)
 *       values
 *       varint named, each: text name, value
 *     version 2: varint number of conditions, each: varint index of its statement, condition
 *     version 3: rights            (table-rights.ts)
 *     value, condition: u8 tag, then the payload for that tag
 */

/** The newest format version. This build also reads all older versions. */
export const WORK_VERSION = 3;

/**
 * The oldest format version. It can represent a request that uses rqlite's result encoding and has
 * no conditions, no `describes` flag and no table rights.
 */
export const WORK_VERSION_LEAST = 1;

/** The format version that added conditions, the `describes` flag and more result encodings. */
export const WORK_VERSION_CONDITIONS = 2;

/** Size of the request header that this version of quorlite writes. */
export const HEADER_BYTES = 5;

/** Bits of the flags byte. */
export const FLAG = { transaction: 1, rows: 2, describes: 4 } as const;

/** The type tag that begins each encoded condition. */
export const CONDITION = { ok: 0, error: 1, not: 2, and: 3, or: 4, autocommit: 5 } as const;

/** The type tag that begins each encoded value. `small` is an integer stored as a zigzag varint. */
export const TAG = { null: 0, small: 1, int64: 2, real: 3, text: 4, blob: 5 } as const;
