import type { Container, PropValues } from '@daos/client';
import type { Uuid } from '@daos/common';

import type { AttributeRecord, ObjectRecord, Progress } from '../records.js';

/** Changes the records of objects on their way into a new container. */
export interface Translation {
  /** Replace those of the original when the container is complete. */
  readonly props: PropValues;
  /** Undefined drops the record. */
  apply(record: ObjectRecord): ObjectRecord | undefined;
}

export interface ImportOptions {
  /** Default: a random one. Needs a label. */
  readonly uuid?: Uuid;
  /** The label of the container, given that of the original. */
  readonly label: (original: string | undefined) => string | undefined;
  /** Replace those of the original. */
  readonly props: PropValues;
  /** Otherwise the caller owns the new container. */
  readonly keepsOwner: boolean;
  /** Both are called with the new container, while it is empty. */
  readonly admit?: (container: Container) => Promise<void>;
  readonly translation?: (container: Container) => Promise<Translation>;
  /** An increment rolls a container back that has changed since its base. */
  readonly force?: boolean;
  /** Leaves out the akeys without a value, except those of files. Archives before version 3 do not say which of them are arrays. */
  readonly skipsEmpty?: boolean;
  readonly progress?: Pick<Progress, 'searched'>;
  readonly signal: AbortSignal;
  readonly notice: (text: string) => void;
}

export interface Destination {
  readonly uuid: Uuid;
  readonly label: string | undefined;
  /** The name of the snapshot that the next increment needs. */
  readonly snapshot?: string | undefined;
}

/** Where records go. Other clients see none of them before `publish`. After any failure, `discard` is called. */
export interface Importer {
  begin(): Promise<void>;
  apply(record: AttributeRecord | ObjectRecord): Promise<void>;
  publish(): Promise<Destination>;
  discard(): Promise<void>;
}
