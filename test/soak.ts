/**
 * Returns how often a test repeats something, or how large it makes it. The usual number meets each
 * kind of fault once. The soak of a release sets `SOAK=1`, and runs each file that calls this.
 */
export function repetitions({ usual, soak }: { usual: number; soak: number }): number {
  return process.env['SOAK'] === '1' ? soak : usual;
}
