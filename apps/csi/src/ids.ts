import { createHash } from 'node:crypto';

import { uuidGenerate, type Uuid } from '@daos/common';
import { isLabelOrUuid } from '@daos/control';

import { CsiError, required } from './status.js';

/** Of the labels and snapshot names that the driver chooses. */
export const OWN_PREFIX = 'csi.';
/** Short enough for a snapshot's ID to stay within the 128 bytes of the specification. */
const READABLE_NAME = /^[\w.-]{1,50}$/;

/** `POOL/CONTAINER`, each by label or UUID. */
export interface VolumeId {
  readonly pool: string;
  readonly container: string;
}

/** `POOL/CONTAINER@NAME`. */
export interface SnapshotId extends VolumeId {
  readonly snapshot: string;
}

/** Undefined for text that cannot name a volume. */
export function parseVolumeId(text: string): VolumeId | undefined {
  const [pool = '', container = '', ...rest] = required(text, 'the volume ID').split('/');
  return rest.length === 0 && isLabelOrUuid(pool) && isLabelOrUuid(container) ? { pool, container } : undefined;
}

export function parseSnapshotId(text: string): SnapshotId | undefined {
  const [, volume, snapshot] = /^([^@]+)@(.+)$/.exec(required(text, 'the snapshot ID')) ?? [];
  const id = volume === undefined ? undefined : parseVolumeId(volume);
  return id && snapshot !== undefined ? { ...id, snapshot } : undefined;
}

export function volumeIdOf(text: string): VolumeId {
  return parseVolumeId(text) ?? notFound(`volume ${JSON.stringify(text)}: expected POOL/CONTAINER`);
}

export function snapshotIdOf(text: string): SnapshotId {
  return parseSnapshotId(text) ?? notFound(`snapshot ${JSON.stringify(text)}: expected POOL/CONTAINER@NAME`);
}

/** The label or snapshot name for a name that Kubernetes has chosen. */
export function ownName(name: string): string {
  return OWN_PREFIX + (READABLE_NAME.test(name) ? name : digestOf(name).toString('hex', 0, 16));
}

/** A volume's UUID follows from its name. So a repeated call finds the container, and a copy by another tool is never taken for it. */
export function volumeUuid(name: string): Uuid {
  return uuidGenerate((size) => digestOf(name).subarray(0, size));
}

function digestOf(name: string): Buffer {
  return createHash('sha256').update(`daos_csi\0${name}`).digest();
}

function notFound(what: string): never {
  throw new CsiError('NOT_FOUND', `there is no ${what}`);
}
