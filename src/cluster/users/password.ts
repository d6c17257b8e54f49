import { createHash, randomBytes, scrypt, timingSafeEqual } from 'node:crypto';

/** The scrypt parameters. One hash takes 32 MiB of memory and about 60 ms. */
const COST = { ln: 15, r: 8, p: 1 } as const;

/**
 * The most memory that a password check may use. A stored hash contains its own scrypt parameters,
 * and is rejected if they would need more.
 */
const MEMORY_BYTES_MAX = 268_435_456;

const SALT_BYTES = 16;
const HASH_BYTES = 32;

/** The shortest hash accepted. A shorter one could match a wrong password by chance. */
const HASH_BYTES_MIN = 16;

/** Matches `$scrypt$ln=15,r=8,p=1$SALT$HASH`, where SALT and HASH are base64 without padding. */
const FORM = /^\$scrypt\$ln=(\d{1,2}),r=(\d{1,2}),p=(\d{1,2})\$([\w+/]+)\$([\w+/]+)$/;

interface Hashed {
  readonly cost: { readonly ln: number; readonly r: number; readonly p: number };
  readonly salt: Buffer;
  readonly hash: Buffer;
}

/**
 * A dummy hash that matches no password. It is checked when there is no real hash, so that the
 * response time does not reveal whether a user exists.
 */
const NOBODY: Hashed = {
  cost: COST,
  salt: randomBytes(SALT_BYTES),
  hash: randomBytes(HASH_BYTES),
};

/** Hashes a password with a random salt, for storage. */
export async function hashPassword(password: string): Promise<string> {
  const salt = randomBytes(SALT_BYTES);
  const hash = await derive(password, { cost: COST, salt, hash: Buffer.alloc(HASH_BYTES) });
  const { ln, r, p } = COST;
  return `$scrypt$ln=${ln},r=${r},p=${p}$${textOf(salt)}$${textOf(hash)}`;
}

/** Whether `text` is a usable hash in the format of `hashPassword`. */
export function isHashed(text: string): boolean {
  return readHashed(text) !== null;
}

/**
 * Whether `given` matches the stored password `kept`, which is plain text or a hash. Pass null as
 * `kept` for an unknown user. The check then fails, but takes as long as for a wrong password.
 */
export async function isPassword(given: string, kept: string | null): Promise<boolean> {
  const hashed = readHashed(kept ?? '');
  const target = hashed ?? NOBODY;
  const isHash = timingSafeEqual(await derive(given, target), target.hash);
  if (hashed !== null || kept === null) return isHash && hashed !== null;
  return timingSafeEqual(digest(given), digest(kept));
}

function readHashed(text: string): Hashed | null {
  const [, ln, r, p, salt, hash] = FORM.exec(text) ?? [];
  if (salt === undefined || hash === undefined) return null;
  const cost = { ln: Number(ln), r: Number(r), p: Number(p) };
  const isUsable = cost.ln > 0 && cost.r > 0 && cost.p > 0 && memoryOf(cost) <= MEMORY_BYTES_MAX;
  const hashBytes = Buffer.from(hash, 'base64');
  if (!isUsable || hashBytes.length < HASH_BYTES_MIN) return null;
  return { cost, salt: Buffer.from(salt, 'base64'), hash: hashBytes };
}

function derive(password: string, { cost, salt, hash }: Hashed): Promise<Buffer> {
  const { ln, r, p } = cost;
  const options = { N: 2 ** ln, r, p, maxmem: 2 * memoryOf(cost) };
  return new Promise((resolve, reject) => {
    scrypt(password, salt, hash.length, options, (error, key) => {
      if (error === null) resolve(key);
      else reject(error);
    });
  });
}

function memoryOf({ ln, r, p }: Hashed['cost']): number {
  return 128 * r * (2 ** ln + p);
}

function digest(text: string): Buffer {
  return createHash('sha256').update(text).digest();
}

function textOf(bytes: Buffer): string {
  return bytes.toString('base64').replace(/=+$/, '');
}
