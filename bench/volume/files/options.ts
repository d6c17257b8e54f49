/** Returns a reader of the numbers among parsed options. Each must be above 0. */
export function positiveIn<Name extends string>(
  values: Partial<Record<Name, string>>,
): (name: Name) => number {
  return (name) => {
    const value = Number(values[name]);
    if (value > 0 && Number.isFinite(value)) return value;
    throw new Error(`--${name} must be a number above 0`);
  };
}

/** Returns the names in a list with commas. Each must be `known`. */
export function chosenFrom(known: readonly string[], list: string): string[] {
  const names = list.split(',');
  const unknown = names.find((name) => !known.includes(name));
  if (unknown !== undefined) throw new Error(`There is no ${unknown}. Choose from ${known.join()}`);
  return names;
}
