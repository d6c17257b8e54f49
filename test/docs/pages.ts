/**
 * Reads the repository's Markdown files and extracts their code blocks. CONTRIBUTING.md describes
 * how each kind of code block is tested.
 */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { listFiles } from '../../scripts/files.ts';
import { ROOT } from '../../scripts/root.ts';

/** A fenced code block. */
export interface Block {
  /** File and line, such as `docs/guide/http.md:12`. */
  readonly place: string;
  readonly language: string;
  readonly kind: 'sh' | 'js' | 'file' | 'output' | 'marked' | 'untested';
  /** The text after the language name on the opening fence, such as `new` or `file=NAME`. */
  readonly attribute: string;
  readonly code: string;
}

/** A Markdown file. */
export interface Page {
  readonly path: string;
  /** The text without its code blocks. */
  readonly prose: string;
  readonly blocks: readonly Block[];
}

const BLOCK =
  /^( *)(`{3,}|~{3,})(\w*) ?(.*)\n([^]*?)^\1\2$(\s+(?:<!-- |<sub>)Not run by .+?: .{16,})?/gm;

/** The attribute of a block that test/services/guides.test.ts runs on three machines. */
const GUIDE_STEP = /^(?:step=(?:prepare|start|check|output|install|move|job)$|append=)/;

/** Reads all Markdown files. */
export function readPages(): readonly Page[] {
  return listFiles(ROOT)
    .filter((path) => path.endsWith('.md'))
    .map((path) => parsePage(path, readFileSync(join(ROOT, path), 'utf8')));
}

/** Finds the code blocks in a Markdown file, and decides how each is tested. */
export function parsePage(path: string, text: string): Page {
  const blocks: Block[] = [];
  for (const match of text.matchAll(BLOCK)) {
    const [all, indent = '', , language = '', attribute = '', code = '', mark] = match;
    const previous = blocks.at(-1)?.kind;
    const later = [...text.slice(match.index + all.length).matchAll(BLOCK)];
    const isUsed = later.some((use) => !use[6] && use[5]?.includes(attribute.slice(5)));
    let kind: Block['kind'] = 'untested';
    if (mark !== undefined || GUIDE_STEP.test(attribute)) kind = 'marked';
    else if (attribute.startsWith('file=')) kind = isUsed ? 'file' : 'untested';
    else if (language === 'sh' || language === 'js') kind = language;
    else if (language === 'text' && (previous === 'sh' || previous === 'js')) kind = 'output';
    const place = `${path}:${text.slice(0, match.index).split('\n').length}`;
    const unindented = code.replaceAll(new RegExp(`^${indent}`, 'gm'), '');
    blocks.push({ place, language, kind, attribute, code: unindented });
  }
  return { path, prose: text.replaceAll(BLOCK, ''), blocks };
}
