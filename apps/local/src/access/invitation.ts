import { X509Certificate, createPrivateKey } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { readTextFile } from '@daos/control';
import { z } from 'zod';

const FORMAT = 'daos-invitation-1';
const BYTES_MAX = 256 * 1024;
const FILES = ['daosCA.crt', 'agent.crt', 'agent.key', 'client.crt', 'client.key'] as const;

const schema = z.object({
  format: z.literal(FORMAT),
  hosts: z.array(z.string().regex(/^[\w.-]+(:\d+)?$/)).min(1),
  port: z.int().min(1).max(65_535),
  files: z.record(z.enum(FILES), z.string()),
});

/** What another host needs to run an agent and clients. It has no key of an administrator or a server. */
export type Invitation = z.infer<typeof schema>;

export function formatInvitation(certificates: string, hosts: readonly string[], port: number): string {
  const files = Object.fromEntries(FILES.map((name) => [name, readFileSync(join(certificates, name), 'utf8')]));
  return `${JSON.stringify({ format: FORMAT, hosts, port, files }, null, 2)}\n`;
}

export function readInvitation(path: string): Invitation {
  const invitation = parse(readTextFile(path, BYTES_MAX));
  const remedy = 'create one on the server with "daos_local invite FILE"';
  if (!invitation) throw new Error(`${path} is not an invitation, or is damaged: ${remedy}`);
  const { validTo } = new X509Certificate(invitation.files['agent.crt']);
  if (Date.parse(validTo) < Date.now()) throw new Error(`the invitation ${path} expired on ${validTo}: ${remedy}`);
  return invitation;
}

/** The errors of parsers are dropped, because they quote the text, which has keys. */
function parse(text: string): Invitation | undefined {
  try {
    const invitation = schema.parse(JSON.parse(text));
    const { files } = invitation;
    const isWhole = (['agent', 'client'] as const).every((name) => {
      const certificate = new X509Certificate(files[`${name}.crt`]);
      return (
        certificate.checkPrivateKey(createPrivateKey(files[`${name}.key`])) &&
        certificate.verify(new X509Certificate(files['daosCA.crt']).publicKey)
      );
    });
    return isWhole ? invitation : undefined;
  } catch {
    return undefined;
  }
}
