import type { ReleasePart } from './part.ts';

/**
 * Returns the parts that `only` names and `skip` does not, in their order. A name is that of a
 * stage, a group or a part.
 *
 * @throws {Error} if a name matches no part
 */
export function chooseParts(
  parts: readonly ReleasePart[],
  { only, skip }: { readonly only: readonly string[]; readonly skip: readonly string[] },
): ReleasePart[] {
  const wanted = only.flatMap((name) => partsNamed(parts, name));
  const skipped = skip.flatMap((name) => partsNamed(parts, name));
  return parts.filter((part) => wanted.includes(part) && !skipped.includes(part));
}

function partsNamed(parts: readonly ReleasePart[], name: string): ReleasePart[] {
  const found = parts.filter(
    (part) => part.stage === name || `${part.name}/`.startsWith(`${name}/`),
  );
  if (found.length > 0) return found;
  throw new Error(`There is no part ${name}. For a list, run: npm run release -- --status`);
}
