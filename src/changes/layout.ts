/**
 * The encoding of the row changes of one log entry, little endian:
 *
 *     u8     version           1; a newer one is refused
 *     u8     flags             1: there may be an item `schema`; other bits are reserved
 *     varint number of tables, each: varint length in bytes; newer versions may append fields
 *       text   name
 *       varint number of columns, each: text name, varint 2 * its place in the primary key, from 1
 *         on, or 0; + 1 when it is generated: readers leave its values out
 *     items, each: u8 KIND, then
 *       insert: varint table, rowid after, a value for each column
 *       delete: varint table, rowid before, a value for each column
 *       update: varint table, rowid before, a value for each column, rowid after,
 *         and for each column whose value has changed: varint column from 1 on, value; then u8 0
 *       schema: text SQL that has changed the schema
 *       end:    nothing: the transaction is complete
 *
 * Values and rowids are those of result/typed-layout.ts. A transaction that takes several entries
 * has its `end` in the last one.
 */

/** The version of the row change encoding that this build writes. It rejects newer versions. */
export const CHANGES_VERSION = 1;

/** The bits of the `flags` byte of encoded row changes. */
export const FLAG = { schema: 1 } as const;

/** The type codes of items. */
export const KIND = { insert: 1, delete: 2, update: 3, schema: 4, end: 5 } as const;
