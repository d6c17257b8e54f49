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

/**
 * Gives later imports a switch for each bug that edits only the bodies of functions. Returns the
 * names of those bugs.
 *
 * @throws if an edit does not fit the source
 */
export function installSwitches(bugs: ReadonlyMap<string, Bug>): ReadonlySet<string> {
  const files = new Map<string, SwitchedSource>();
  const sourceOf = (file: string): SwitchedSource => {
    const source = files.get(file) ?? new SwitchedSource(readFileSync(sourceUrl(file), 'utf8'));
    files.set(file, source);
    return source;
  };
  const switched = new Set<string>();
  for (const [name, { edits }] of bugs) {
    editedSources(edits);
    if (!edits.every((edit) => sourceOf(edit[0]).canSwitch(edit))) continue;
    for (const [file, own] of Map.groupBy(edits, (edit) => edit[0])) sourceOf(file).add(name, own);
    switched.add(name);
  }
  switchOn(null);
  replaceSources(new Map([...files].map(([file, { text }]) => [sourceUrl(file).href, text])));
  return switched;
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
