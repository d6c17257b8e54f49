/** A term, such as an option, and what it means. */
export type Definition = readonly [term: string, definition: string];

/** Formats a table. The cells are Markdown, and may contain `|`. */
export function tableOf(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const lineOf = (cells: readonly string[]): string =>
    `| ${cells.map((cell) => cell.replaceAll('|', String.raw`\|`)).join(' | ')} |\n`;
  return [head, head.map(() => '---'), ...rows].map(lineOf).join('');
}

/** Formats a list of terms with their definitions. Both are Markdown. */
export function listOf(items: readonly Definition[]): string {
  return items.map(([term, definition]) => `- ${term}: ${definition}\n`).join('');
}

/** Escapes plain text for Markdown or HTML. */
export function escaped(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('*', '&ast;');
}
