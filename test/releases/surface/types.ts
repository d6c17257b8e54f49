// Compares the type declarations of a release with today's.
//
// Assignability is not enough. It accepts the removal of an optional field, and it rejects classes
// with private members, and every addition to a type that is used in both directions. So the types
// are walked side by side, and each is judged by who creates its values.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import * as ts from 'typescript/sync';

import { ROOT } from '../../../scripts/root.ts';

/** Who creates the values of a type. An exported type alone does not tell. */
type Maker = 'program' | 'package' | 'unknown';

const OTHER = { program: 'package', package: 'program', unknown: 'unknown' } as const;
const NULLISH = ts.TypeFlags.Null | ts.TypeFlags.Undefined | ts.TypeFlags.Void;

/**
 * These constructors take internal objects, which no program can obtain. Their classes are exported
 * for `instanceof` and as types.
 */
const INTERNAL_CONSTRUCTORS: ReadonlySet<string> = new Set(['Quorlite', 'Queries', 'LibsqlClient']);

/** An optional input names this class. No release has exported it, or returned an instance. */
const INTERNAL_CLASS = 'LogMemory';

/** An export path, with the files that declare it in the release and today. */
export interface Entry {
  readonly name: string;
  readonly before: string;
  readonly now: string;
  /** The values that the release exported. Other classes were exported only as types. */
  readonly values: readonly string[];
}

/** The export paths of a release, and its programs in TypeScript. */
export interface Declarations {
  readonly entries: readonly Entry[];
  readonly programs: readonly string[];
}

/** A compiler that has loaded today's types once, together with those of several releases. */
export class TypeCompiler {
  readonly #api: ts.API;
  readonly #project: ts.Project;

  /** Writes a tsconfig.json to `directory`. */
  constructor(directory: string, releases: readonly Declarations[]) {
    const entries = releases.flatMap((release) => release.entries);
    const programs = releases.flatMap((release) => release.programs);
    const tsconfig = join(directory, 'tsconfig.json');
    const files = [...new Set(entries.flatMap(({ before, now }) => [before, now])), ...programs];
    const compilerOptions = {
      paths: Object.fromEntries(entries.map(({ name, now }) => [name, [now]])),
    };
    const base = join(ROOT, 'tsconfig.json');
    writeFileSync(tsconfig, JSON.stringify({ extends: base, compilerOptions, files, include: [] }));
    this.#api = new ts.API({ cwd: directory });
    const snapshot = this.#api.createSnapshot({ openProjects: [tsconfig] });
    this.#project = present(snapshot.getConfiguredProject(tsconfig));
  }

  /** Returns the changes that can break a release's programs, and their type errors. */
  breaksOf({ entries, programs }: Declarations): string[] {
    const comparison = new Comparison(this.#project);
    const errors = programs.flatMap((file) =>
      this.#project.program.getSemanticDiagnostics(file).map(({ text }) => `${file}: ${text}`),
    );
    return [...entries.flatMap((entry) => comparison.ofEntry(entry)), ...errors];
  }

  close(): void {
    this.#api.close();
  }
}

/** Each method returns the breaks, as paths below the compared types with a description. */
class Comparison {
  readonly #program: ts.Program;
  readonly #checker: ts.Checker;
  readonly #known = new Map<string, readonly string[]>();

  constructor({ program, checker }: ts.Project) {
    this.#program = program;
    this.#checker = checker;
  }

  ofEntry({ name, before, now, values }: Entry): string[] {
    const exports = this.#exports(now);
    const declared = (symbol: ts.Symbol): ts.Type => this.#checker.getDeclaredTypeOfSymbol(symbol);
    return [...this.#exports(before)].flatMap(([key, old]) => {
      const other = exports.get(key);
      if (other === undefined) return [`${name} ${key} is missing`];
      const isType = (old.flags & ts.SymbolFlags.Type) !== 0;
      const isValue = values.includes(key) && !INTERNAL_CONSTRUCTORS.has(key);
      return under(`${name} ${key}`, [
        ...(isType ? this.#of(declared(old), declared(other), 'unknown') : []),
        ...(isValue ? this.#of(this.#typeOf(old), this.#typeOf(other), 'package') : []),
      ]);
    });
  }

  #exports(file: string): Map<string, ts.Symbol> {
    const module = this.#checker.getSymbolAtLocation(present(this.#program.getSourceFile(file)));
    const target = (symbol: ts.Symbol): ts.Symbol =>
      symbol.flags & ts.SymbolFlags.Alias ? this.#checker.getAliasedSymbol(symbol) : symbol;
    const symbols = this.#checker.getExportsOfModule(present(module));
    return new Map(symbols.map((symbol) => [symbol.name, target(symbol)]));
  }

  #of(old: ts.Type, now: ts.Type, maker: Maker): readonly string[] {
    if (old.isErrorType() || now.isErrorType()) return [' cannot be resolved'];
    if (old.id === now.id) return [];
    const key = `${old.id} ${now.id} ${maker}`;
    let breaks = this.#known.get(key);
    if (breaks === undefined) {
      // A type that contains itself is assumed to be compatible there.
      this.#known.set(key, []);
      const isUnion = old.isUnionType() || now.isUnionType();
      breaks = isUnion ? this.#ofUnions(old, now, maker) : this.#ofSingle(old, now, maker);
      this.#known.set(key, breaks);
    }
    return breaks;
  }

  /** No alternative may go. A result may gain names and variants, but no `null` or number. */
  #ofUnions(old: ts.Type, now: ts.Type, maker: Maker): readonly string[] {
    const lost = alternatives(old)
      .filter((one) => maker === 'program' || !(one.flags & NULLISH))
      .flatMap((one) => {
        const similar = alternatives(now).filter((other) => isObject(other) === isObject(one));
        const results = similar.map((other) => this.#of(one, other, maker));
        const nearest = results.sort((a, b) => a.length - b.length)[0];
        const isExplained = nearest !== undefined && (nearest.length === 0 || isObject(one));
        return isExplained ? nearest : [` lacks ${this.#checker.typeToString(one)}`];
      });
    const gained = (maker === 'package' ? alternatives(now) : [])
      .filter((one) => !one.isStringLiteralType() && !one.isTypeParameter() && !isObject(one))
      .filter((one) => !this.#checker.isTypeAssignableTo(one, old));
    return [...lost, ...gained.map((one) => ` can now be ${this.#checker.typeToString(one)}`)];
  }

  #ofSingle(old: ts.Type, now: ts.Type, maker: Maker): readonly string[] {
    if (old.isTypeParameter() && now.isTypeParameter()) return [];
    // A type that depends on a type parameter is assignable to no other, so compare its branches.
    if (old.isConditionalType() && now.isConditionalType())
      return [
        ...this.#of(old.getTrueType(), now.getTrueType(), maker),
        ...this.#of(old.getFalseType(), now.getFalseType(), maker),
      ];
    if (old.isIndexedAccessType() && now.isIndexedAccessType())
      return [
        ...this.#of(old.getObjectType(), now.getObjectType(), maker),
        ...this.#of(old.getIndexType(), now.getIndexType(), maker),
      ];
    if (old.isSubstitutionType() && now.isSubstitutionType())
      return this.#of(old.getBaseType(), now.getBaseType(), maker);
    if (isObject(old) && isObject(now) && !this.#isForeign(old))
      return this.#ofObjects(old, now, maker);
    if (old.isTypeReference() && now.isTypeReference()) {
      // Arrays, tuples, promises and the like.
      const isSame = old.getSymbol()?.id === now.getSymbol()?.id;
      const [olds, nows] = [
        this.#checker.getTypeArguments(old),
        this.#checker.getTypeArguments(now),
      ];
      if (isSame && olds.length <= nows.length)
        return olds.flatMap((one, at) => under(`<${at}>`, this.#of(one, present(nows[at]), maker)));
    }
    const isWider = maker !== 'package' && this.#checker.isTypeAssignableTo(old, now);
    const isNarrower = maker !== 'program' && this.#checker.isTypeAssignableTo(now, old);
    const [was, is] = [old, now].map((type) => this.#checker.typeToString(type));
    return isWider || isNarrower ? [] : [` was ${was}, and is ${is}`];
  }

  #ofObjects(old: ts.Type, now: ts.Type, given: Maker): readonly string[] {
    const isInstance = ((old.getSymbol()?.flags ?? 0) & ts.SymbolFlags.Class) !== 0;
    if (isInstance && old.getSymbol()?.name === INTERNAL_CLASS) return [];
    const maker = isInstance ? 'package' : given;
    const [olds, nows] = [this.#members(old), this.#members(now)];
    const changed = [...olds].flatMap(([name, member]) => {
      const other = nows.get(name);
      if (other === undefined) return [`.${name} is missing`];
      if (maker === 'package' && isRequired(member) && !isRequired(other))
        return [`.${name} is now optional`];
      return under(`.${name}`, this.#of(this.#typeOf(member), this.#typeOf(other), maker));
    });
    const demanded = [...nows]
      .filter(
        ([name, member]) =>
          maker === 'program' && isRequired(member) && !isRequired(olds.get(name)),
      )
      .map(([name]) => `.${name} is now required`);
    const indexed = this.#checker.getIndexInfosOfType(old).flatMap(({ valueType }, at) => {
      const other = this.#checker.getIndexInfosOfType(now)[at]?.valueType;
      return under('[]', other === undefined ? [' is missing'] : this.#of(valueType, other, maker));
    });
    const called = [ts.SignatureKind.Call, ts.SignatureKind.Construct].flatMap((kind) =>
      this.#checker.getSignaturesOfType(old, kind).flatMap((signature) => {
        const others = this.#checker.getSignaturesOfType(now, kind);
        const results = others.map((other) => this.#ofSignatures(signature, other, maker));
        return results.sort((a, b) => a.length - b.length)[0] ?? ['() is missing'];
      }),
    );
    return [...changed, ...demanded, ...indexed, ...called];
  }

  #ofSignatures(old: ts.Signature, now: ts.Signature, maker: Maker): readonly string[] {
    const [olds, nows] = [old.getParameters(), now.getParameters()];
    const changed = olds.flatMap((parameter, at) => {
      const other = nows[at];
      if (other === undefined) return [`(${parameter.name}) is missing`];
      const breaks = this.#of(this.#typeOf(parameter), this.#typeOf(other), OTHER[maker]);
      // In a source file, the type of a parameter with a default does not include `undefined`.
      const real = breaks.filter((text) => text !== ' lacks undefined' || this.#isNeeded(other));
      return under(`(${parameter.name})`, real);
    });
    const demanded = nows
      .filter((one, at) => maker === 'package' && this.#isNeeded(one) && !this.#isNeeded(olds[at]))
      .map(({ name }) => `(${name}) is now required`);
    const isLessGeneric = now.getTypeParameters().length < old.getTypeParameters().length;
    const result = (signature: ts.Signature): ts.Type =>
      present(this.#checker.getReturnTypeOfSignature(signature));
    const isIgnored = maker === 'package' && (result(old).flags & ts.TypeFlags.Void) !== 0;
    const returned = isIgnored ? [] : under('()', this.#of(result(old), result(now), maker));
    return [...changed, ...demanded, ...returned, ...(isLessGeneric ? ['<> is missing'] : [])];
  }

  #members(type: ts.Type): Map<string, ts.Symbol> {
    const members = this.#checker.getPropertiesOfType(type);
    const visible = members.filter(({ name }) => !name.includes('#') && name !== 'prototype');
    return new Map(visible.map((member) => [member.name, member]));
  }

  #isNeeded(parameter: ts.Symbol | undefined): boolean {
    const node = parameter?.valueDeclaration?.resolve() as Record<string, unknown> | undefined;
    return (
      node !== undefined &&
      !(node['questionToken'] ?? node['initializer'] ?? node['dotDotDotToken'])
    );
  }

  /** Whether the type is a class, interface or tuple of JavaScript, Node or a dependency. */
  #isForeign(type: ts.Type): boolean {
    if (this.#checker.isTupleType(type)) return true;
    const symbol = type.getSymbol();
    const isNamed =
      ((symbol?.flags ?? 0) & (ts.SymbolFlags.Class | ts.SymbolFlags.Interface)) !== 0;
    const path = symbol?.declarations[0]?.path ?? '';
    return isNamed && /\/node_modules\/(?!\.cache\/)|^bundled:/.test(path);
  }

  #typeOf(symbol: ts.Symbol): ts.Type {
    return present(this.#checker.getTypeOfSymbol(symbol));
  }
}

function alternatives(type: ts.Type): readonly ts.Type[] {
  return type.isUnionType() ? type.getTypes() : [type];
}

function isObject(type: ts.Type): boolean {
  return type.isObjectType() || type.isIntersectionType();
}

function isRequired(member: ts.Symbol | undefined): boolean {
  return member !== undefined && !(member.flags & ts.SymbolFlags.Optional);
}

function under(path: string, breaks: readonly string[]): string[] {
  return breaks.map((text) => path + text);
}

function present<Value>(value: Value | undefined): Value {
  if (value === undefined) throw new Error('The compiler did not find a file, symbol or type');
  return value;
}
