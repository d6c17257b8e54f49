/**
 * The name of a database that does not exist. Internal queries use it as a prefix for table-valued
 * functions, as in `built_in.json_each(...)`. Without the prefix, a user's table named `json_each`
 * would hide the function. The prefix works because SQLite ignores database names for functions.
 *
 * A query that runs as a client request must use at least one column of the function's result.
 * Otherwise, it fails with "unknown database".
 */
export const BUILT_IN = 'built_in';
