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

const ROTATED = {
  trust: 'A new authority and a new agent key are trusted beside the old ones.',
  switch: 'The new certificates and keys are in use, and the old ones are still trusted.',
  retire: 'Only the new authority and the new agent key are trusted.',
} as const;

/** `daos_server cert generate`: an authority and the certificates of all components, for a new system. */
export async function runCertGenerate(context: VerbContext): Promise<VerbResult> {
  const dir = directoryOf(context);
  const { generateCertificates } = await import('@daos/security/certificates');
  await generateCertificates(dir);
  const result = listFiles(context, `Certificates are in ${dir}, valid for three years.`);
  context.io.print('Keep private/daosCA.key offline: anyone who has it can issue certificates that all servers trust.\n');
  return result;
}

/** `daos_server cert renew`. */
export async function runCertRenew(context: VerbContext): Promise<VerbResult> {
  const dir = directoryOf(context);
  const { renewCertificates } = await import('@daos/security/renewal');
  await renewCertificates(dir);
  const result = listFiles(context, `The certificates in ${dir} are valid for three years from now; the keys are unchanged.`);
  context.io.print('Hosts can receive them in any order, and need no restart.\n');
  return result;
}

/** `daos_server cert rotate`. */
export async function runCertRotate(context: VerbContext): Promise<VerbResult> {
  const dir = directoryOf(context);
  const { ROTATION_STEPS, rotateCertificates } = await import('@daos/security/renewal');
  const step = ROTATION_STEPS.find((name) => name === context.options['step']);
  if (!step) throw new Error(`--step must be one of ${ROTATION_STEPS.join(', ')}`);
  await rotateCertificates(dir, step);
  const result = listFiles(context, ROTATED[step]);
  const next = ROTATION_STEPS[ROTATION_STEPS.indexOf(step) + 1];
  if (next) context.io.print(`When every host has had them for a minute, run: daos_server cert rotate --step ${next} --dir ${dir}\n`);
  return result;
}

function directoryOf({ options }: VerbContext): string {
  const given = options['dir'];
  return resolve(typeof given === 'string' ? given : CERTIFICATE_DIR_DEFAULT);
}

function listFiles(context: VerbContext, news: string): VerbResult {
  context.io.print(`${news} Copy to ${CERTIFICATE_DIR_DEFAULT} of\n`);
  for (const [machine, files] of FILES_OF) context.io.print(`  ${`${machine}:`.padEnd(20)}${files}\n`);
  const files = Object.fromEntries(FILES_OF.map(([machine, names]) => [machine, names.split(' ')]));
  return { json: { dir: directoryOf(context), files } };
}
