/**
 * The binary result format of quorlite, which preserves types. It has one result for each
 * statement:
 *
 *     u8     KIND
 *     error:
 *       u32    SQLite's extended result code; 0 if the error did not come from SQLite
 *       text   message
 *     rows:
 *       text   name and declared type of each column, which may be empty; each string is
 *              terminated by NUL
 *       for each row: u8 MARK.row, and for each column u8 TAG, value
 *       u8     MARK.end
 *     rows and changes:
 *       varint rows affected; 0 when the statement changed nothing
 *       INTEGER  last rowid that was inserted, as a value
 *
 * A single result may be streamed in pieces, split between rows. If the statement fails after some
 * rows were sent, its error follows those rows.
 *
 * A text or blob is its length in bytes as a varint, followed by the bytes. Nodes exchange results,
 * so any change to this layout requires a new protocol in format.ts.
 */

/** The kinds of statement results. */
export const KIND = { changes: 1, rows: 2, error: 3 } as const;

/**
 * The byte before each row, and the byte after the last row. A streamed result can have an error in
 * the same position, so both values must differ from `KIND.error`.
 */
export const MARK = { end: 0, row: 1 } as const;

/**
 * The type tag of a value. An INTEGER uses the variable-length `small` encoding of base/bytes.ts if
 * it fits, and eight bytes otherwise.
 */
export const TAG = { null: 0, small: 1, int64: 2, real: 3, text: 4, blob: 5 } as const;

/** The terminator of each column name and declared type. */
export const NAME_END = '\0';
