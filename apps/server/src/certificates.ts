import { resolve } from 'node:path';

import type { VerbContext, VerbResult } from '@daos/control/cli';

/** Where all programs look for certificates unless their configuration says otherwise. */
export const CERTIFICATE_DIR_DEFAULT = '/etc/daos/certs';

/** Which files each kind of machine needs; the authority's key stays where it was made. */
const FILES_OF: readonly (readonly [machine: string, files: string])[] = [
  ['servers', 'daosCA.crt server.crt server.key clients/'],
  ['hosts with clients', 'daosCA.crt agent.crt agent.key client.crt client.key'],
  ['administrators', 'daosCA.crt admin.crt admin.key'],
];

/** `daos_server cert generate`: an authority and the certificates of all components, for a new system. */
export async function runCertGenerate(context: VerbContext): Promise<VerbResult> {
  const given = context.options['dir'];
  const dir = resolve(typeof given === 'string' ? given : CERTIFICATE_DIR_DEFAULT);
  const { generateCertificates } = await import('@daos/security/certificates');
  await generateCertificates(dir);
  context.io.print(`Certificates are in ${dir}, valid for three years. Copy to ${CERTIFICATE_DIR_DEFAULT} of\n`);
  for (const [machine, files] of FILES_OF) context.io.print(`  ${`${machine}:`.padEnd(20)}${files}\n`);
  context.io.print('Keep private/daosCA.key offline: anyone who has it can issue certificates that all servers trust.\n');
  return { json: { dir, files: Object.fromEntries(FILES_OF.map(([machine, files]) => [machine, files.split(' ')])) } };
}
