/**
 * The encoding of the row changes of one log entry, little endian:
 *
 *     u8     version           currently 1; readers reject newer versions
 *     u8     flags             bit 0 is set if a `schema` item may follow; other bits are reserved
 *     varint number of tables, followed by this description of each table:
 *       varint length of the description in bytes, so that readers can skip unknown fields
 *       text   name
 *       varint number of columns, followed for each column by: text name, varint 2 * K + G
 *         K is the column's 1-based position in the primary key, or 0 if it is not in the key
 *         G is 1 for a generated column, and otherwise 0
 *     a list of items. Each starts with its type (u8, see `KIND`), followed by:
 *       insert: varint table index, new rowid, the new value of each column
 *       delete: varint table index, old rowid, the old value of each column
 *       update: varint table index, old rowid, the old value of each column, new rowid, then:
 *         for each changed column: varint column number (1-based), new value
 *         u8 0, which ends the list of changed columns
 *       schema: text SQL that has changed the schema
 *       end:    no data; marks the end of a transaction
 *
 * A table index is a 0-based position in the list of table descriptions. Readers must ignore the
 * values of generated columns.
 *
 * Values and rowids are encoded as described in sqlite/result/typed-layout.ts. If a transaction
 * spans several log entries, only the last entry has its `end` item.
 */

/** The encoding version that this build writes for row changes, and the newest that it can read. */
export const CHANGES_VERSION = 1;

/** The bits of the `flags` byte of encoded row changes. */
export const FLAG = { schema: 1 } as const;

/** The first byte of each item in encoded row changes, which identifies the item's type. */
export const KIND = { insert: 1, delete: 2, update: 3, schema: 4, end: 5 } as const;
