/**
 * Puts many deliberate bugs into one process, each behind a switch. A process for each bug would
 * spend most of its time on loading and compiling the same code.
 *
 * The function around an edit gets an edited copy of its body, which runs while the bug is on.
 */

import { readFileSync } from 'node:fs';

import { parseAst } from 'rolldown/parseAst';

import type { Bug, Edit } from '../bug.ts';
import { editedSources, replaceSources, sourceUrl } from './bug-sources.ts';

const SWITCH = 'deliberateBug';

/** The files that have been parsed, by their paths under `src`. */
const sources = new Map<string, SwitchedSource>();

/** The body of a function: a block, or the expression of an arrow function. */
interface Body {
  readonly type: string;
  readonly start: number;
  readonly end: number;
}

/** Turns one bug on, or none. */
export function switchOn(name: string | null): void {
  Reflect.set(globalThis, SWITCH, name);
}

/** Whether a bug edits only the bodies of functions. Another bug needs a process of its own. */
export function hasSwitch({ edits }: Bug): boolean {
  return edits.every((edit) => sourceOf(edit[0]).canSwitch(edit));
}

/**
 * Gives later imports a switch for each bug that can have one. Call it once.
 *
 * @throws if an edit does not fit the source
 */
export function installSwitches(bugs: Readonly<Record<string, Bug>>): void {
  for (const [name, bug] of Object.entries(bugs)) {
    editedSources(bug.edits);
    if (!hasSwitch(bug)) continue;
    for (const [file, own] of Map.groupBy(bug.edits, (edit) => edit[0]))
      sourceOf(file).add(name, own);
  }
  switchOn(null);
  replaceSources(new Map([...sources].map(([file, { text }]) => [sourceUrl(file).href, text])));
}

function sourceOf(file: string): SwitchedSource {
  const source = sources.get(file) ?? new SwitchedSource(readFileSync(sourceUrl(file), 'utf8'));
  sources.set(file, source);
  return source;
}

/** The text of one file, with the switches that were added to it. */
export class SwitchedSource {
  readonly #original: string;
  /** Outer bodies come before those within them. */
  readonly #bodies: Body[] = [];
  readonly #insertions: { readonly at: number; readonly text: string }[] = [];

  constructor(original: string) {
    this.#original = original;
    this.#collectBodies(parseAst(original, { lang: 'ts' }));
  }

  get text(): string {
    let whole = this.#original;
    for (const { at, text } of this.#insertions.toSorted((a, b) => b.at - a.at))
      whole = whole.slice(0, at) + text + whole.slice(at);
    return whole;
  }

  canSwitch(edit: Edit): boolean {
    return this.#bodyAround(edit) !== undefined;
  }

  /** Adds the switch of a bug. `canSwitch` must hold for each edit. */
  add(name: string, edits: readonly Edit[]): void {
    const isOn = `globalThis.${SWITCH} === ${JSON.stringify(name)}`;
    const edited = new Set(edits.map((edit) => this.#bodyAround(edit)));
    for (const { type, start, end } of this.#bodies.filter((body) => edited.has(body))) {
      let copy = this.#original.slice(start, end);
      for (const [, right, wrong] of edits) copy = copy.replace(right, () => wrong);
      if (type === 'BlockStatement')
        this.#insertions.push({ at: start + 1, text: `if (${isOn}) { ${copy} return; }` });
      else this.#insertions.push({ at: start, text: `${isOn} ? (${copy}) : ` });
    }
  }

  #bodyAround([, right]: Edit): Body | undefined {
    const at = this.#original.indexOf(right);
    return this.#bodies.findLast(({ start, end }) => start <= at && at + right.length <= end);
  }

  #collectBodies(node: unknown): void {
    if (typeof node !== 'object' || node === null) return;
    const { type, body } = node as { type?: string; body?: Body | null };
    if (type?.includes('Function') && body) this.#bodies.push(body);
    for (const child of Object.values(node)) this.#collectBodies(child);
  }
}
