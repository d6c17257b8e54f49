/** Kubernetes' notation for sizes, such as `10Gi`, `1500M` or `1e9`. */

const QUANTITY =
  /^\+?(?=\.?\d)(\d{0,30})(?:\.(\d{0,30}))?(?:([KMGTPE]i)|([numkMGTPE])|[eE]([+-]?\d{1,2}))?$/;
const BINARY_UNITS = ['', 'Ki', 'Mi', 'Gi', 'Ti', 'Pi', 'Ei'];
const DECIMAL_UNITS = ['n', 'u', 'm', '', 'k', 'M', 'G', 'T', 'P', 'E'];

/** Returns the bytes, rounded up. Null if `quantity` is malformed, negative, or 8Pi or more. */
export function bytesOfQuantity(quantity: string): number | null {
  const match = QUANTITY.exec(quantity);
  if (match === null) return null;
  const [, whole = '', fraction = '', binary = '', decimal = '', exponent = '0'] = match;
  const thousands = DECIMAL_UNITS.indexOf(decimal) - DECIMAL_UNITS.indexOf('');
  const power = 3 * thousands + Number(exponent) - fraction.length;
  const digits = BigInt(whole + fraction) * 1024n ** BigInt(BINARY_UNITS.indexOf(binary));
  const scale = 10n ** BigInt(Math.abs(power));
  const bytes = Number(power >= 0 ? digits * scale : (digits + scale - 1n) / scale);
  return Number.isSafeInteger(bytes) ? bytes : null;
}

/** Writes a size exactly, in the largest binary unit that divides it. */
export function quantityOfBytes(bytes: number): string {
  if (bytes === 0) return '0';
  const power = BINARY_UNITS.findLastIndex((_, index) => bytes % 1024 ** index === 0);
  return `${bytes / 1024 ** power}${BINARY_UNITS[power]}`;
}
