import type { Epoch, EpochRange, Iod, Recx, UnitOid } from '@daos/common';

import type { IodChecksums, KeyFlavours } from './values.js';

/** A part of an object. */
export interface ObjectPart {
  readonly oid: UnitOid;
  readonly flavours: KeyFlavours;
  /** None: the object. */
  readonly dkey?: Uint8Array | undefined;
  /**
   * Values, or extents (without any: all of the akey); of type `NONE` whether the akey exists. None: all that is below the dkey or object.
   */
  readonly iods: readonly Iod[];
  /** Only whether the dkey or object exists. */
  readonly isExistence: boolean;
}

/** What a transaction has read, and as of when. */
export interface VosDtxRead extends ObjectPart {
  readonly since: Epoch;
}

/** What is known to be lost: akeys when some are given, else a dkey, else the object. */
export interface VosMarkCorruption {
  readonly oid: UnitOid;
  readonly flavours: KeyFlavours;
  /** Of the creation of what does not exist yet. */
  readonly epoch: Epoch;
  readonly dkey?: Uint8Array;
  readonly akeys?: readonly Uint8Array[];
}

export interface VosArrayRemove {
  readonly oid: UnitOid;
  readonly flavours: KeyFlavours;
  readonly epr: EpochRange;
  readonly dkey: Uint8Array;
  readonly akey: Uint8Array;
  readonly recx: Recx;
}

export interface DtxStatus {
  readonly state: 'inited' | 'prepared' | 'committable' | 'committed';
  readonly epoch: Epoch;
  readonly version: number;
  /** See `DtxFlag.COPY`. */
  readonly isCopy?: boolean;
}

/** An extent that is added to an array's past. */
export interface VosPastExtent {
  readonly recx: Recx;
  readonly epoch: Epoch;
  readonly value: Uint8Array;
  readonly checksums?: IodChecksums;
}

/** Extents that say in other words what readers of an array find there anyway. */
export interface VosRestate {
  readonly oid: UnitOid;
  readonly flavours: KeyFlavours;
  readonly dkey: Uint8Array;
  readonly akey: Uint8Array;
  /** Bytes of a record. */
  readonly size: number;
  readonly extents: readonly VosPastExtent[];
}
