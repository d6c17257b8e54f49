import path from 'node:path';
import { styleText } from 'node:util';

import type { NodeLine } from '../processes.ts';

const COLORS = ['cyan', 'magenta', 'yellow', 'green', 'blue'] as const;

/** Prints a line of a node's output. */
export function printLine({ id, text }: NodeLine): void {
  say(id, text);
}

/** Prints a line after the id of the node that it concerns. */
export function say(id: string, text: string): void {
  const color = COLORS[(Number(id.slice(1)) - 1) % COLORS.length] ?? 'cyan';
  console.log(`${styleText(color, `${id} |`, { stream: process.stdout })} ${text}`);
}

/** Prints a line that stands out from the nodes' output. */
export function headline(text: string): void {
  console.log(`\n${styleText('bold', text, { stream: process.stdout })}`);
}

/** Returns a relative path if `directory` is inside the working directory. */
export function friendly(directory: string): string {
  const relative = path.relative(process.cwd(), directory);
  return relative === '' || relative.startsWith('..') ? directory : `./${relative}`;
}
