// The files of the system's directory that a start cannot generate again. Every label has a copy.
import { existsSync, mkdirSync, readFileSync, readdirSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { writeState } from '../state_file.js';
import type { Label } from './label.js';

const KEPT_FILES = ['s3.env', 's3_chosen_key', 'console.token'];
const CERTIFICATES = 'certs';
const CERTIFICATE_RE = /^(\w[\w.-]*\/)*\w[\w.-]*\.(crt|key)$/;

export function readKeptFiles(dir: string): Label['files'] {
  const listed = existsSync(join(dir, CERTIFICATES)) ? readdirSync(join(dir, CERTIFICATES), { recursive: true, encoding: 'utf8' }) : [];
  const certificates = listed.filter((name) => CERTIFICATE_RE.test(name)).map((name) => join(CERTIFICATES, name));
  const names = [...KEPT_FILES, ...certificates.sort()].filter((name) => statSync(join(dir, name), { throwIfNoEntry: false })?.isFile());
  return Object.fromEntries(names.map((name) => [name, readFileSync(join(dir, name), 'utf8')]));
}

export async function restoreKeptFiles(dir: string, files: Label['files']): Promise<void> {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(dir, name)), { recursive: true, mode: 0o755 });
    await writeState(join(dir, name), text, name.endsWith('.crt') ? 0o644 : 0o600);
  }
}
