// Access keys that the holder of another key, their parent, has created. Earlier releases ignore their records, and so refuse them.
import { randomBytes } from 'node:crypto';

import type { Container, KvObject, Tx } from '@daos/client';
import { DaosError } from '@daos/common';

import type { KeyLimits } from './key_limits.js';

/** Per parent. Expired keys count until they are revoked. */
export const DERIVED_KEYS_MAX = 100;
export const DERIVED_ID = /^DAOSD[0-9A-F]{19}$/;
export const DERIVED_PREFIX = 'derived:';
const INDEX_PREFIX = 'derived-from:';
const VERSION = 1;

/** A chosen ID can be used again for another key, which has another time. */
export interface Parent {
  readonly id: string;
  readonly createdMs: number;
}

/** It has no identity: it acts as the user of its parent, for as long as that exists. */
export interface DerivedKey {
  readonly id: string;
  readonly secret: string;
  readonly createdMs: number;
  readonly limits: KeyLimits;
  readonly parent: Parent;
}

export function newDerivedId(): string {
  return `DAOSD${randomBytes(10).toString('hex').slice(1).toUpperCase()}`;
}

/** One record per key, and per parent an index of their IDs. Both change in one transaction, so concurrent requests keep the limit. */
export class DerivedKeys {
  constructor(
    private readonly container: Container,
    private readonly table: KvObject,
  ) {}

  async find(id: string): Promise<DerivedKey | undefined> {
    const text = await this.table.get(DERIVED_PREFIX + id, 'utf8');
    return text === undefined ? undefined : { id, ...decode<Omit<DerivedKey, 'id'>>(`access key ${id}`, text) };
  }

  /** Oldest first. */
  async idsOf(parent: Parent, tx?: Tx): Promise<readonly string[]> {
    const text = await this.table.get(nameOfIndex(parent), { encoding: 'utf8', ...(tx && { tx }) });
    return text === undefined ? [] : decode<{ ids: string[] }>(`the index of access key ${parent.id}`, text).ids;
  }

  /** False when the parent has `DERIVED_KEYS_MAX` others. */
  insert({ id, secret, createdMs, limits, parent }: DerivedKey): Promise<boolean> {
    return this.container.runTx(async (tx) => {
      const listed = (await this.idsOf(parent, tx)).filter((other) => other !== id);
      // An interrupted removal leaves its ID in the index.
      const records =
        listed.length < DERIVED_KEYS_MAX
          ? undefined
          : await this.table.getMany(
              listed.map((other) => DERIVED_PREFIX + other),
              { tx },
            );
      const others = listed.filter((_, i) => !records || records[i]);
      if (others.length >= DERIVED_KEYS_MAX) return false;
      const record = { secret, createdMs, limits, parent: { id: parent.id, createdMs: parent.createdMs } };
      await this.table.put(DERIVED_PREFIX + id, encode(record), { tx });
      await this.table.put(nameOfIndex(parent), encode({ ids: [...others, id] }), { tx });
      return true;
    });
  }

  /** The record goes first and alone, which also works in a full pool. */
  async remove(id: string, parent: Parent): Promise<void> {
    await this.table.remove(DERIVED_PREFIX + id);
    await this.container.runTx(async (tx) => {
      const ids = (await this.idsOf(parent, tx)).filter((other) => other !== id);
      await this.table.put(nameOfIndex(parent), encode({ ids }), { tx });
    });
  }

  /** After the parent was revoked. */
  async removeAll(parent: Parent): Promise<void> {
    const ids = await this.idsOf(parent);
    for (const id of ids) await this.table.remove(DERIVED_PREFIX + id);
    await this.table.remove(nameOfIndex(parent));
  }
}

function nameOfIndex({ id, createdMs }: Parent): string {
  return `${INDEX_PREFIX}${id}:${createdMs}`;
}

function encode(record: object): string {
  return JSON.stringify({ version: VERSION, ...record });
}

function decode<T>(subject: string, text: string): T {
  const { version, ...record } = JSON.parse(text) as { version: unknown };
  if (version !== VERSION) throw new DaosError('DF_INCOMPT', `${subject} has version ${String(version)}; upgrade this program`);
  return record as T;
}
