import type { ReleasePart } from './parts.ts';

/**
 * Returns the parts to run, with all that they need, and the parts that `skip` leaves out. Both
 * lists name parts or groups. An empty `only` means all.
 *
 * @throws {Error} if a name matches no part
 */
export function chooseParts(
  parts: readonly ReleasePart[],
  { only, skip }: { readonly only: readonly string[]; readonly skip: readonly string[] },
): { readonly chosen: ReleasePart[]; readonly skipped: ReleasePart[] } {
  const skipped = skip.flatMap((name) => partsNamed(parts, name));
  const checks = parts.filter(({ name }) => !name.startsWith('install/'));
  const wanted = new Set(
    only.length === 0 ? checks : only.flatMap((name) => partsNamed(parts, name)),
  );
  // The loop also visits the parts that it adds.
  for (const part of wanted) {
    if (skipped.includes(part)) continue;
    for (const needed of part.needs.flatMap((name) => partsNamed(parts, name))) wanted.add(needed);
  }
  return { chosen: parts.filter((part) => wanted.has(part) && !skipped.includes(part)), skipped };
}

function partsNamed(parts: readonly ReleasePart[], name: string): ReleasePart[] {
  const found = parts.filter((part) => part.name === name || part.name.startsWith(`${name}/`));
  if (found.length > 0) return found;
  throw new Error(`There is no part ${name}. For a list, run: npm run release -- --status`);
}
