import { createCipheriv } from 'node:crypto';

/** Nothing is secret, so any fixed key will do. */
const KEY = Buffer.from('daos.verify.key1');
const NONCE = Buffer.alloc(12);

/**
 * A digest of 16 bytes against accidental differences: GMAC (NIST SP 800-38D), which takes a fifth of the CPU time of SHA-256. A CRC
 * would miss every difference between blocks that end with their own CRC, as those of many databases do.
 */
export class ContentDigest {
  private readonly cipher = createCipheriv('aes-128-gcm', KEY, NONCE);

  add(bytes: Uint8Array): void {
    this.cipher.setAAD(bytes);
  }

  end(): Uint8Array {
    this.cipher.final();
    return this.cipher.getAuthTag();
  }
}
