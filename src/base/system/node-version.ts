import { QuorliteError } from '../pure/errors.ts';

/**
 * Checks that this Node is supported. The library must not import by name what Node 20 lacks,
 * or an older Node would fail with its own error before this check.
 *
 * @throws {QuorliteError} `configuration`
 */
export function checkNodeVersion(): void {
  const [major = 0, minor = 0] = process.versions.node.split('.').map(Number);
  if (major > 22 || (major === 22 && minor >= 15)) return;
  throw new QuorliteError(
    'configuration',
    `Cannot open the database: quorlite needs Node 22.15 or newer, and this is Node ` +
      `${process.versions.node}. Install Node 26, for example from https://nodejs.org/`,
  );
}
