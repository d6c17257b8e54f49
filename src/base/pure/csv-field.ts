/** Quotes a CSV field (RFC 4180). An empty string becomes `""`, because NULL is an empty field. */
export function csvField(text: string, separator = ','): string {
  const isPlain = text !== '' && !/["\r\n]/.test(text) && !text.includes(separator);
  return isPlain ? text : quotedCsvField(text);
}

/** Whether a spreadsheet may evaluate a cell with this text. A signed number is no formula. */
export function isFormula(text: string): boolean {
  return (
    /^\s*[=+\-@＝＋－＠]/.test(text) && !/^[+-](?:\d+(?:[.,]\d+)?(?:e[+-]?\d+)?)?$/i.test(text)
  );
}

/**
 * Like `csvField`, but puts an apostrophe before a formula, so that spreadsheets show it as text.
 * It also quotes the other separators at which a spreadsheet may split the field.
 */
export function inertCsvField(text: string, separator = ','): string {
  if (isFormula(text)) return quotedCsvField(`'${text}`);
  return /[,;\t]/.test(text) ? quotedCsvField(text) : csvField(text, separator);
}

/** Quotes a CSV field, whether or not it needs that. */
export function quotedCsvField(text: string): string {
  return `"${text.replaceAll('"', '""')}"`;
}
