/**
 * A value of SQLite: NULL, INTEGER, REAL, TEXT or BLOB. As a parameter inside the node, a bigint is
 * an INTEGER and a number is a REAL, also when it has no fraction. In the rows that applications
 * get, an INTEGER that fits a number may be one.
 */
export type Value = null | bigint | number | string | Uint8Array;
