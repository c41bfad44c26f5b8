import { X509Certificate, createPrivateKey } from 'node:crypto';
import { copyFileSync, cpSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { pemCertificates } from '@daos/gurt';

import { COMPONENTS, generateCertificates } from '../src/certificates.js';
import { credentialSign, verifyCredential } from '../src/credential.js';
import { renewCertificates, rotateCertificates } from '../src/renewal.js';

const YEAR_MS = 365 * 24 * 3600 * 1000;
const FAST = { keyBits: 2048 };
const USER = { machineName: 'host', user: 'alice@', group: 'team@', groups: [], securityContext: '' };

let root: string;
let dir: string;
let copies = 0;

beforeAll(async () => {
  root = mkdtempSync(join(tmpdir(), 'daos-renewal-'));
  // everything expired a year ago, the authority too
  const past = jest.spyOn(Date, 'now').mockReturnValue(Date.now() - 31 * YEAR_MS);
  await generateCertificates(join(root, 'first'), FAST).finally(() => past.mockRestore());
});
beforeEach(() => void (dir = copyOf(join(root, 'first'))));
afterAll(() => rmSync(root, { recursive: true }));

function copyOf(from: string): string {
  const to = join(root, `copy${copies++}`);
  cpSync(from, to, { recursive: true });
  return to;
}

const certificate = (within: string, name: string) => new X509Certificate(readFileSync(join(within, `${name}.crt`)));
const keyOf = (within: string, name: string) => createPrivateKey(readFileSync(join(within, `${name}.key`)));
const yearsLeft = (name: string) => Math.round((Date.parse(certificate(dir, name).validTo) - Date.now()) / YEAR_MS);

/** Whether a host with the files of `host` accepts the certificates and the credentials of one with those of `peer`. */
async function accepts(host: string, peer: string): Promise<boolean> {
  const authorities = pemCertificates(readFileSync(join(host, 'daosCA.crt')));
  const isIssued = COMPONENTS.every((name) => {
    const shown = certificate(peer, name);
    expect(shown.checkPrivateKey(keyOf(peer, name))).toBe(true);
    return authorities.some((authority) => shown.checkIssued(authority) && shown.verify(authority.publicKey));
  });
  const trust = { insecure: false, clientCertDir: join(host, 'clients') } as const;
  const isSigned = await verifyCredential(credentialSign(USER, keyOf(peer, 'agent')), trust).then(Boolean, () => false);
  expect(isSigned).toBe(isIssued);
  return isIssued;
}

it('a renewal extends the certificates and an expired authority, and hosts with old and new files accept each other', async () => {
  const before = copyOf(dir);
  await renewCertificates(dir);
  expect([...COMPONENTS, 'clients/agent', 'daosCA'].map(yearsLeft)).toEqual([3, 3, 3, 3, 3, 30]);
  expect([await accepts(before, dir), await accepts(dir, before)]).toEqual([true, true]);
});

it('a renewal with the key of another authority changes nothing', async () => {
  rmSync(join(dir, 'private', 'daosCA.key'));
  await expect(renewCertificates(dir)).rejects.toThrow(/daosCA.key is missing: --dir must name/);
  copyFileSync(join(dir, 'server.key'), join(dir, 'private', 'daosCA.key'));
  await expect(renewCertificates(dir)).rejects.toThrow(/is not the key of/);
  expect(yearsLeft('server')).toBe(-28);
});

it('hosts at neighboring steps of a rotation accept each other, and after the last the old keys are worthless', async () => {
  const first = copyOf(dir);
  await expect(rotateCertificates(dir, 'switch')).rejects.toThrow(/"trust" comes first/);
  await rotateCertificates(dir, 'trust', FAST);
  await expect(rotateCertificates(dir, 'retire')).rejects.toThrow(/"switch" comes first/);
  await expect(renewCertificates(dir)).rejects.toThrow(/rotation is in progress/);
  let before = first;
  for (const step of ['trust', 'switch', 'retire'] as const) {
    await rotateCertificates(dir, step, FAST);
    expect([step, await accepts(before, dir), await accepts(dir, before)]).toEqual([step, true, true]);
    before = copyOf(dir);
  }
  expect(await accepts(dir, first)).toBe(false);
  expect(statSync(join(dir, 'server.key')).mode & 0o777).toBe(0o400);
  await renewCertificates(dir);
  expect(await accepts(before, dir)).toBe(true);
});
