/** Puts text into the manifest, so that YAML reads the same text. */

/** Returns a scalar in quotes. YAML reads JSON, but refuses or changes some raw characters. */
export function yamlString(text: string): string {
  return JSON.stringify(text).replaceAll(
    /[\u007f-\u009f\u2028\u2029\ufeff\ufffe\uffff]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

/** Returns the entries of a top-level mapping. Plain lines of ASCII stay readable as a block. */
export function yamlEntries(texts: Readonly<Record<string, string>>): string {
  const entries = Object.entries(texts).map(([key, text]) => {
    const isPlain = /^[!-~][ -~\n]*[!-~]\n$/.test(text);
    const block = `|\n${text.trimEnd().replaceAll(/^(?=.)/gm, '    ')}`;
    return `  ${yamlString(key)}: ${isPlain ? block : yamlString(text)}`;
  });
  return entries.join('\n');
}
