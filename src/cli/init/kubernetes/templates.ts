/**
 * The objects that the manifest shares with the Helm chart have one source: the chart's templates.
 * Their only actions are includes, whose text `init` supplies as `_slots.tpl` does for Helm.
 */

import fs from 'node:fs';

import { assert, must } from '../../../base/pure/assert.ts';
import { packageFile } from '../../../base/system/package-files.ts';

const COMMENT = /^\{\{- \/\*.*\*\/ -\}\}\n/;
const INLINE = /\{\{ include "quorlite\.(\w+)" \. \}\}/;
const LINES = /\n *\{\{- include "quorlite\.(\w+)" \. \| nindent (\d+) \}\}/;
const INCLUDE = new RegExp(`${INLINE.source}|${LINES.source}`, 'g');

/** Returns the YAML of a template. `slots` has the text of each include, by its name. */
export function fillTemplate(file: string, slots: Readonly<Record<string, string>>): string {
  const source = fs.readFileSync(packageFile(`deploy/helm/templates/${file}`), 'utf8');
  const template = source.replaceAll('\r\n', '\n').replace(COMMENT, '').trimEnd();
  assert(!template.replaceAll(INCLUDE, '').includes('{{'), () => `${file} needs Helm`);
  const textOf = (name = ''): string => must(slots[name], () => `${file} includes ${name}`);
  return template.replaceAll(INCLUDE, (_all, inline?: string, block?: string, indent?: string) => {
    if (inline !== undefined) return textOf(inline);
    const lines = textOf(block).match(/.+/g) ?? [];
    return lines.map((line) => `\n${' '.repeat(Number(indent))}${line}`).join('');
  });
}
