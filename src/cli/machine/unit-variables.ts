/** A name, any number of quoted parts, and then the rest of the line. */
const ASSIGNMENT =
  /^[ \t]*(\w+)[ \t]*=[ \t]*((?:(?:'[^']*'|"(?:[^"\\]|\\.)*")[ \t]*)*)((?:[^\\\r\n]|\\.)*)/gms;

const QUOTED = /'([^']*)'|"((?:[^"\\]|\\.)*)"/gs;

/**
 * Reads an `EnvironmentFile=` as in systemd.exec(5). Unlike in a `.env` file, a `#` within a line
 * is text, and a line that is no assignment is ignored.
 */
export function parseUnitVariables(text: string): NodeJS.ProcessEnv {
  const entries = text.matchAll(ASSIGNMENT).map(([, name = '', quoted = '', rest = '']) => {
    const parts = quoted
      .matchAll(QUOTED)
      .map(([, single, double = '']) => single ?? double.replaceAll(/\\(?:\n|(["\\$`]))/g, '$1'));
    const plain = rest.replaceAll(/\\(?:\n|(.))|[ \t]+$/gs, '$1');
    return [name, [...parts, plain].join('')] as const;
  });
  return Object.fromEntries(entries);
}
