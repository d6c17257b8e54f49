/** The version of this package. A test checks that it matches package.json. */
export const VERSION = '0.9.0';
