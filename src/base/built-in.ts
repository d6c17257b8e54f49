/**
 * A dummy database name, for calling table-valued functions in internal queries. A plain
 * `json_each` would refer to a client's table, if one had that name. `built_in.json_each` cannot
 * match a table, because the database does not exist. It still matches the function, because SQLite
 * ignores the database name for functions. The query must use a column of the function: otherwise,
 * a client request fails with "unknown database".
 */
export const BUILT_IN = 'built_in';
