import { createHash } from 'node:crypto';
import { join } from 'node:path';

import { DaosError } from '@daos/common';
import { z } from 'zod';

const VERSION = 2;
export const LABEL_NAME = 'daos_disk.json';
export const ENGINE_NAME = 'engine';
/** What a disk held before it was replaced in place, until the refill is complete. */
export const REPLACED_NAME = 'engine.replaced';
/** Where a disk that is replaced in place goes on serving until then: a disk of its own, within the new one. */
export const ASIDE_NAME = 'replaced';
/** Each disk costs two processes. A successor does not count. */
export const DISKS_MAX = 16;

const whole = z.int().nonnegative();

const memberSchema = z.object({
  id: z.uuid(),
  /**
   * `new` until its engine has joined, and `filling` until it has its share. `lost`: the system was resumed without it, and has not
   * readmitted it. `gone`: it was replaced, and the slot is free.
   */
  state: z.enum(['new', 'filling', 'active', 'lost', 'gone']),
  rank: whole.optional(),
  /** Of a lost one: data with redundancy was given up with it, so nothing starts or changes it. */
  hasLostData: z.boolean().optional(),
  /** The pools have yet to be extended to this slot. */
  isAdded: z.boolean().optional(),
  /** Until it is active: the slots whose place it takes. The first is the original, and the others have failed to replace that. */
  replaces: z.array(whole).min(1).optional(),
});

export const membershipSchema = z.object({
  system: z.uuid(),
  /** Raised by every change, and by every start. */
  generation: whole,
  /** Nothing is stored while it is `creating`. Only 0.7.0 writes `resuming`. */
  phase: z.enum(['creating', 'resuming', 'ready']),
  targets: z.int().positive(),
  erasureCode: z.boolean(),
  /** By slot, which is the number of the disk's server. */
  members: z
    .array(memberSchema)
    .min(2)
    .max(2 * DISKS_MAX),
  /** Each time that some disks went on without the quorum, with their generation before that. */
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

/** Version 1 as long as it can express the label. */
export function encodeLabel(label: Label): string {
  const version = label.membership.members.some(({ state, replaces }) => state === 'gone' || replaces) ? VERSION : 1;
  return `${JSON.stringify({ version, sha256: checksumOf(label), label }, null, 1)}\n`;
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
