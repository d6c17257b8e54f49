/** Quotes a name for use as an SQL identifier. */
export function quoted(name: string): string {
  return `"${name.replaceAll('"', '""')}"`;
}

/** Returns an SQL expression for exactly this text. SQL cannot contain a NUL character itself. */
export function textLiteral(text: string): string {
  if (!/['\0]/.test(text)) return `'${text}'`;
  if (!text.includes('\0')) return `'${text.replaceAll("'", "''")}'`;
  const escaped = text.replaceAll('\\', '\\\\').replaceAll('\0', '\\u0000');
  return `unistr(${textLiteral(escaped)})`;
}
