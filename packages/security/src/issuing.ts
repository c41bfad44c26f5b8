// the certificate library builds its registry with decorators, and wants this loaded first
import 'reflect-metadata';

import { webcrypto, type KeyObject } from 'node:crypto';

import {
  BasicConstraintsExtension,
  ExtendedKeyUsage,
  ExtendedKeyUsageExtension,
  KeyUsageFlags,
  KeyUsagesExtension,
  PemConverter,
  X509Certificate,
  X509CertificateGenerator,
  cryptoProvider,
} from '@peculiar/x509';

const DAY_MS = 24 * 3600 * 1000;
const VALID_DAYS = 1095;
const AUTHORITY_DAYS = 10 * VALID_DAYS;
const ALGORITHM = { name: 'RSASSA-PKCS1-v1_5', hash: 'SHA-512', publicExponent: new Uint8Array([1, 0, 1]) };
/** A certificate is valid a little earlier than made: the clocks of a cluster differ. */
const BACKDATE_MS = 5 * 60 * 1000;

/** A certificate and its private key, in PEM. */
export interface Identity {
  readonly cert: string;
  readonly key: string;
}

/** Signs certificates: RSA with SHA-512. Its own is valid for 30 years, and those that it issues for three. */
export class Authority {
  private constructor(
    private readonly certificate: X509Certificate,
    private readonly key: webcrypto.CryptoKey,
  ) {}

  static async create(commonName: string, keyBits: number): Promise<Authority> {
    useNodeCrypto();
    const keys = await makeKeys(keyBits);
    const certificate = await X509CertificateGenerator.createSelfSigned({
      ...validity(AUTHORITY_DAYS),
      name: subject(commonName),
      signingAlgorithm: ALGORITHM,
      keys,
      extensions: [
        new BasicConstraintsExtension(true, 1, true),
        new KeyUsagesExtension(KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign | KeyUsageFlags.digitalSignature, true),
      ],
    });
    return new Authority(certificate, keys.privateKey);
  }

  static async load(cert: string, key: KeyObject): Promise<Authority> {
    useNodeCrypto();
    const der = key.export({ type: 'pkcs8', format: 'der' });
    return new Authority(new X509Certificate(cert), await webcrypto.subtle.importKey('pkcs8', der, ALGORITHM, false, ['sign']));
  }

  async identity(): Promise<Identity> {
    return { cert: pemOf(this.certificate), key: await keyPem(this.key) };
  }

  async issue(commonName: string, isServer: boolean, keyBits: number): Promise<Identity> {
    const keys = await makeKeys(keyBits);
    const { serverAuth, clientAuth } = ExtendedKeyUsage;
    const certificate = await X509CertificateGenerator.create({
      ...this.signing(VALID_DAYS),
      subject: subject(commonName),
      publicKey: keys.publicKey,
      extensions: [
        new BasicConstraintsExtension(false, undefined, true),
        new KeyUsagesExtension(KeyUsageFlags.digitalSignature | KeyUsageFlags.keyEncipherment, true),
        new ExtendedKeyUsageExtension(isServer ? [serverAuth, clientAuth] : [clientAuth]),
      ],
    });
    return { cert: pemOf(certificate), key: await keyPem(keys.privateKey) };
  }

  /** The same certificate, for the same key, with a new period of validity. */
  async renew(cert: string): Promise<string> {
    const { subjectName, publicKey, extensions } = new X509Certificate(cert);
    return pemOf(await X509CertificateGenerator.create({ ...this.signing(VALID_DAYS), subject: subjectName, publicKey, extensions }));
  }

  /**
   * Its own certificate, extended if it would expire before those that it issues now. Name, key and serial number stay, because issued
   * certificates refer to them: either version verifies all of those.
   */
  async lasting(): Promise<string> {
    const { subjectName, publicKey, extensions, serialNumber, notAfter } = this.certificate;
    if (notAfter > validity(VALID_DAYS).notAfter) return pemOf(this.certificate);
    const same = { subject: subjectName, publicKey, extensions, serialNumber };
    return pemOf(await X509CertificateGenerator.create({ ...this.signing(AUTHORITY_DAYS), ...same }));
  }

  private signing(days: number) {
    return { ...validity(days), issuer: this.certificate.subjectName, signingKey: this.key, signingAlgorithm: ALGORITHM };
  }
}

function useNodeCrypto(): void {
  cryptoProvider.set(webcrypto as unknown as Parameters<typeof cryptoProvider.set>[0]);
}

function makeKeys(modulusLength: number): Promise<webcrypto.CryptoKeyPair> {
  return webcrypto.subtle.generateKey({ modulusLength, ...ALGORITHM }, true, ['sign', 'verify']) as Promise<webcrypto.CryptoKeyPair>;
}

function subject(commonName: string): string {
  return `O=DAOS, CN=${commonName}`;
}

function validity(days: number): { notBefore: Date; notAfter: Date } {
  const notBefore = new Date(Date.now() - BACKDATE_MS);
  return { notBefore, notAfter: new Date(notBefore.getTime() + days * DAY_MS) };
}

function pemOf(certificate: X509Certificate): string {
  return `${certificate.toString('pem')}\n`;
}

async function keyPem(key: webcrypto.CryptoKey): Promise<string> {
  return `${PemConverter.encode(await webcrypto.subtle.exportKey('pkcs8', key), 'PRIVATE KEY')}\n`;
}
