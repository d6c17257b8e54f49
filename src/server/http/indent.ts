import { endOfString } from './json-text.ts';

const INDENT = '    ';

/**
 * Indents compact JSON like Go's `json.MarshalIndent` with four spaces. Tokens are copied without
 * parsing, so numbers keep all their digits.
 *
 * Only ASCII characters are interpreted, so `json` may be UTF-8 bytes decoded as latin1.
 */
export function indentJson(json: string): string {
  let out = '';
  let depth = 0;
  // Start of the input that has not been copied to `out` yet.
  let pending = 0;
  for (let at = 0; at < json.length; at++) {
    switch (json.charCodeAt(at)) {
      case 0x22: // "
        at = endOfString(json, at);
        break;
      case 0x5b: // [
      case 0x7b: {
        // Keep `[]` and `{}` on one line. In both pairs, the ASCII code of the closing bracket is 2
        // higher than that of the opening bracket.
        if (json.charCodeAt(at + 1) === json.charCodeAt(at) + 2) {
          at++;
          break;
        }
        depth++;
        out += json.slice(pending, at + 1) + newLine(depth);
        pending = at + 1;
        break;
      }
      case 0x5d: // ]
      case 0x7d: // }
        depth--;
        out += json.slice(pending, at) + newLine(depth);
        pending = at;
        break;
      case 0x2c: // ,
        out += json.slice(pending, at + 1) + newLine(depth);
        pending = at + 1;
        break;
      case 0x3a: // :
        out += `${json.slice(pending, at + 1)} `;
        pending = at + 1;
        break;
      default:
    }
  }
  return out + json.slice(pending);
}

const newLines = ['\n'];

function newLine(depth: number): string {
  let line = newLines[depth];
  if (line === undefined) {
    line = `\n${INDENT.repeat(depth)}`;
    // Deeper nesting is rare, so it is not cached.
    if (depth <= 16) newLines[depth] = line;
  }
  return line;
}
