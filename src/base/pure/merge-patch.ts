/**
 * Returns `target` with a JSON Merge Patch applied: objects are merged, null removes a field, and
 * any other value replaces the old one. https://www.rfc-editor.org/rfc/rfc7396
 */
export function mergePatch(target: unknown, patch: unknown): unknown {
  if (!isObject(patch)) return patch;
  const fields = new Map(isObject(target) ? Object.entries(target) : []);
  for (const [name, value] of Object.entries(patch)) {
    if (value === null) fields.delete(name);
    else fields.set(name, mergePatch(fields.get(name), value));
  }
  return Object.fromEntries(fields);
}

/** Returns the patch that turns `from` into `to`. It is empty if they are equal. */
export function patchBetween(from: object, to: object): object {
  const before = new Map<string, unknown>(Object.entries(from));
  const patch = new Map<string, unknown>(Object.keys(from).map((name) => [name, null]));
  for (const [name, value] of Object.entries(to) as [string, unknown][]) {
    const old = before.get(name);
    const inner = isObject(old) && isObject(value) ? patchBetween(old, value) : null;
    const isSame =
      inner === null
        ? JSON.stringify(old) === JSON.stringify(value)
        : Object.keys(inner).length === 0;
    if (isSame) patch.delete(name);
    else patch.set(name, inner ?? value);
  }
  return Object.fromEntries(patch);
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
