/** With these, node:sqlite has the settings of better-sqlite3. */
export const OPTIONS = { enableForeignKeyConstraints: true, defensive: true };

/** Runs one statement on a connection of either interface. */
export function answerOf(database, sql: string) {
  const isOpen = () => database.inTransaction ?? database.isTransaction;
  try {
    const statement = database.prepare(sql);
    const rows = rowsOf(statement);
    return { rows: sql.startsWith('EXPLAIN') ? rows.map((row) => row[3]) : rows, isOpen: isOpen() };
  } catch (error) {
    return { error: error.message, isOpen: isOpen() };
  }
}

function rowsOf(statement): unknown[][] {
  if (statement.reader === false) return (statement.run(), []);
  if (statement.reader === true) statement.raw().safeIntegers();
  else {
    statement.setReturnArrays(true);
    statement.setReadBigInts(true);
  }
  return statement
    .all()
    .map((row) => row.map((value) => (ArrayBuffer.isView(value) ? [...value] : value)));
}
