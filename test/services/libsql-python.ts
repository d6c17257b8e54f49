/** The Python that has libSQL's clients, which have no builds for the newest one. */
export const LIBSQL_PYTHON = process.env['LIBSQL_PYTHON'] ?? 'python3';
