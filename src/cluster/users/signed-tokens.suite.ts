import { generateKeyPairSync, sign } from 'node:crypto';
import { writeFileSync } from 'node:fs';

/** Another program that issues tokens. It does not use `jose`. */
export class Issuer {
  readonly #pair = generateKeyPairSync('ed25519');
  readonly publicPem: string = this.#pair.publicKey.export({ type: 'spki', format: 'pem' });
  readonly privatePem: string = this.#pair.privateKey.export({ type: 'pkcs8', format: 'pem' });
  /** The public key in URL-safe base64. */
  readonly raw: string = this.#pair.publicKey.export({ format: 'jwk' }).x ?? '';

  /** Writes the private key to `path`, and returns the path. */
  save(path: string): string {
    writeFileSync(path, this.privatePem, { mode: 0o600 });
    return path;
  }

  sign(claims: unknown, alg = 'EdDSA'): string {
    const parts = [{ typ: 'JWT', alg }, claims].map((part) => Buffer.from(JSON.stringify(part)));
    const signed = parts.map((part) => part.toString('base64url')).join('.');
    const signature = sign(null, Buffer.from(signed), this.#pair.privateKey);
    return `${signed}.${signature.toString('base64url')}`;
  }
}
