import { createHash } from 'node:crypto';
import { join } from 'node:path';

import { DaosError } from '@daos/common';
import { z } from 'zod';

const VERSION = 1;
export const LABEL_NAME = 'daos_disk.json';
export const ENGINE_NAME = 'engine';
/** What a disk held before it was replaced in place, until the refill is complete. */
export const REPLACED_NAME = 'engine.replaced';
/** Each disk costs two processes. */
export const DISKS_MAX = 16;

const whole = z.int().nonnegative();

const memberSchema = z.object({
  id: z.uuid(),
  /** `new` until its engine has joined, and `filling` until it has its share. `lost`: the system was resumed without it. */
  state: z.enum(['new', 'filling', 'active', 'lost']),
  rank: whole.optional(),
  /** The pool has yet to be extended to this slot. */
  isAdded: z.boolean().optional(),
});

export const membershipSchema = z.object({
  system: z.uuid(),
  /** Raised by every change, and by every start. */
  generation: whole,
  /** Nothing is stored while it is `creating`. */
  phase: z.enum(['creating', 'resuming', 'ready']),
  targets: z.int().positive(),
  erasureCode: z.boolean(),
  /** By slot, which is the number of the disk's server. A replacement takes the slot, and has another ID. */
  members: z.array(memberSchema).min(2).max(DISKS_MAX),
  /** Each time that one disk went on alone, with its generation before that. */
  resumes: z.array(z.object({ id: z.uuid(), from: whole })),
});

const labelSchema = z.object({
  disk: z.uuid(),
  membership: membershipSchema,
  /** The kept files of the system's directory, by relative path. */
  files: z.record(z.string().regex(/^\w[\w.-]*(\/\w[\w.-]*)*$/), z.string()),
});
const fileSchema = z.object({ version: z.int().positive(), sha256: z.unknown().optional(), label: z.unknown().optional() });

export type Member = z.infer<typeof memberSchema>;
export type Membership = z.infer<typeof membershipSchema>;
/** Which disk of which system a directory is, with all that a start needs beside the engine's storage. */
export type Label = z.infer<typeof labelSchema>;

export function labelPath(disk: string): string {
  return join(disk, LABEL_NAME);
}

export function encodeLabel(label: Label): string {
  return `${JSON.stringify({ version: VERSION, sha256: checksumOf(label), label }, null, 1)}\n`;
}

/** DER_DF_INCOMPT for a later version, DER_DF_INVAL for damage. */
export function decodeLabel(text: string): Label {
  const file = fileSchema.safeParse(parseJson(text)).data;
  if (file && file.version > VERSION) throw new DaosError('DF_INCOMPT', `its label has version ${file.version}: upgrade daos_local`);
  const label = labelSchema.safeParse(file?.label).data;
  if (!label || file?.sha256 !== checksumOf(file?.label)) throw new DaosError('DF_INVAL', `its label ${LABEL_NAME} is damaged`);
  return label;
}

/** Undefined for what is not JSON. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

function checksumOf(label: unknown): string {
  return createHash('sha256').update(JSON.stringify(label)).digest('hex');
}
