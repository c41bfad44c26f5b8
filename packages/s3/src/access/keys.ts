import { randomBytes } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';

import type { Container, KvObject, Pool, PropValues } from '@daos/client';
import { Cond, DaosError, isDaosError, principalIsValid } from '@daos/common';

import { CONFIGURATION_TTL_MS } from '../expiring.js';
import { DERIVED_ID, DERIVED_PREFIX, DerivedKeys, newDerivedId, type Parent } from './derived_keys.js';
import { lookUpUser, type Identity } from './identity.js';
import type { KeyLimits } from './key_limits.js';

export { lookUpUser, type Identity } from './identity.js';
export { flawOfScopes, type KeyLimits } from './key_limits.js';

/** No bucket can be created under this name, because it has an underscore. */
export const KEYS_CONTAINER = 's3_keys';
const OWNER_ONLY = ['A::OWNER@:rwdtTaAo'];
const REDUNDANCY_FACTOR_MAX = 2;
/** A key with limits has a version of its own, so that a gateway that would ignore them refuses it. */
const Version = { UNLIMITED: 1, LIMITED: 2 } as const;
const SEALING_SECRET = 'seal';
const GENERATED_ID = /^DAOS[0-9A-F]{16}$/;
/** Of the other names in the table, which earlier releases ignore. */
const Prefix = { CHOSEN_KEY: 'key:', REVOKED: 'revoked:', ACCOUNT: 'account:' } as const;
/** As in MinIO, but without the separators of signatures. */
const ID = /^[\w.@+-]{3,128}$/;
const SECRET = /^\P{C}{8,128}$/u;

export type Credentials = Pick<AccessKey, 'id' | 'secret'>;

/** DER_INVAL for credentials that a key cannot have. The message has neither: they may have been swapped. */
export function checkCredentials({ id, secret }: Credentials): void {
  if (!ID.test(id)) throw new DaosError('INVAL', 'an access key ID must have 3 to 128 letters, digits or the signs . _ @ + -');
  if (DERIVED_ID.test(id))
    throw new DaosError('INVAL', 'access key IDs of this form are reserved for keys that users create: choose another');
  if (!SECRET.test(secret)) throw new DaosError('INVAL', 'a secret key must have 8 to 128 printable characters');
}

export interface AccessKey {
  readonly id: string;
  readonly secret: string;
  /** As it was when the key was created. */
  readonly identity: Identity;
  readonly createdMs: number;
  readonly limits?: KeyLimits;
  /** The key whose holder has created this one, and with which it ends. */
  readonly parent?: Parent;
}

/** The access keys of a pool: one JSON record per key ID, in a container that only its owner can read. */
export class AccessKeys implements AsyncDisposable {
  private readonly derived: DerivedKeys;

  private constructor(
    private readonly container: Container,
    private readonly table: KvObject,
  ) {
    this.derived = new DerivedKeys(container, table);
  }

  /** With `create`, the container is created if it is missing; otherwise that is DER_NONEXIST. */
  static async open(pool: Pool, { create }: { readonly create: boolean }): Promise<AccessKeys> {
    const open = (): Promise<Container> => pool.contOpen(KEYS_CONTAINER, { mode: 'rw' });
    const container = await open().catch(async (error: unknown) => {
      if (!create || !isDaosError(error, 'NONEXIST')) throw error;
      await pool
        .contCreate({ label: KEYS_CONTAINER, props: { acl: OWNER_ONLY, ...(await redundancyOf(pool)) } })
        .catch((refusal: unknown) => {
          if (!isDaosError(refusal, 'EXIST')) throw refusal;
        });
      return open();
    });
    return AccessKeys.of(container);
  }

  /** Takes over a handle, such as that of a restored copy. */
  static async of(container: Container): Promise<AccessKeys> {
    return new AccessKeys(container, await container.kv('keys'));
  }

  /** DER_EXIST if a key has the `chosen` ID. */
  async create(identity: Identity, limits: KeyLimits = {}, chosen?: Credentials): Promise<AccessKey> {
    const invalid = [identity.user, ...identity.groups].find((name) => name.includes('@') || !principalIsValid(`${name}@`));
    if (invalid !== undefined) throw new DaosError('INVAL', `"${invalid}" is not a valid user or group name`);
    const { id, secret } = chosen ?? { id: `DAOS${randomBytes(8).toString('hex').toUpperCase()}`, secret: newSecret() };
    checkCredentials({ id, secret });
    if ((await lookUpUser(identity.user))?.uid === identity.uid) await this.recordAccount(identity);
    else await this.forgetAccount(identity);
    const isLimited = Object.values(limits).some((limit) => limit !== undefined);
    const key = { id, secret, identity, createdMs: Date.now(), ...(isLimited && { limits }) };
    await this.insert(key);
    return key;
  }

  /** A key that acts as the user of `parent`. Undefined when that has `DERIVED_KEYS_MAX` of them. */
  async derive(parent: AccessKey, limits: KeyLimits): Promise<AccessKey | undefined> {
    const key = {
      id: newDerivedId(),
      secret: newSecret(),
      createdMs: Date.now(),
      limits,
      parent: { id: parent.id, createdMs: parent.createdMs },
    };
    return (await this.derived.insert(key)) ? { ...key, identity: parent.identity } : undefined;
  }

  /** Oldest first. */
  async derivedFrom(parent: AccessKey): Promise<AccessKey[]> {
    const keys = await Promise.all((await this.derived.idsOf(parent)).map((id) => this.derived.find(id)));
    return keys.flatMap((key) => (key ? { ...key, identity: parent.identity } : []));
  }

  async find(id: string): Promise<AccessKey | undefined> {
    const derived = DERIVED_ID.test(id) ? await this.derived.find(id) : undefined;
    if (derived) {
      const parent = await this.find(derived.parent.id);
      return parent?.createdMs === derived.parent.createdMs ? { ...derived, identity: parent.identity } : undefined;
    }
    const text = ID.test(id) ? await this.table.get(nameOfKey(id), 'utf8') : undefined;
    return text === undefined ? undefined : decodeAccessKey(id, text);
  }

  /** Oldest first. */
  async list(): Promise<AccessKey[]> {
    const keys: (AccessKey | undefined)[] = [];
    for await (const name of this.table.keys()) {
      const text = name.toString();
      const id = text.slice(text.indexOf(':') + 1);
      if (text === nameOfKey(id) || text === DERIVED_PREFIX + id) keys.push(await this.find(id));
    }
    return keys.filter((key) => key !== undefined).sort((a, b) => a.createdMs - b.createdMs);
  }

  /** When it returns, no gateway accepts a new request with the key, or with one that derives from it. DER_NONEXIST for an unknown one. */
  async revoke(id: string): Promise<void> {
    const key = await this.find(id);
    if (!key) throw new DaosError('NONEXIST', `there is no access key "${id}"`);
    if (key.parent) await this.derived.remove(id, key.parent).catch(unlessFull);
    else {
      await this.table.remove(nameOfKey(id));
      await this.table.put(Prefix.REVOKED + id, '1').catch(unlessFull);
      await this.derived.removeAll(key);
    }
    await setTimeout(CONFIGURATION_TTL_MS);
  }

  /** Adds the keys of a backup that are neither here nor were revoked here, and returns them. Derived keys come only with their parent. */
  async merge(backup: AccessKeys, { dryRun }: { readonly dryRun: boolean }): Promise<AccessKey[]> {
    const added: AccessKey[] = [];
    for (const key of await backup.list()) {
      if (key.parent ?? (await this.find(key.id)) ?? (await this.table.get(Prefix.REVOKED + key.id))) continue;
      const derived = await backup.derivedFrom(key);
      added.push(key, ...derived);
      if (dryRun) continue;
      if (await backup.hadAccount(key.identity)) await this.recordAccount(key.identity);
      for (const { limits = {}, ...child } of derived) await this.derived.insert({ ...child, limits, parent: key });
      await this.insert(key);
    }
    return added;
  }

  /** Gives the keys of one user to another, with their secrets and limits. It can be repeated after an interruption. */
  async handOver(from: Pick<Identity, 'user' | 'uid'>, to: Identity): Promise<void> {
    if ((await lookUpUser(to.user))?.uid === to.uid) await this.recordAccount(to);
    for (const { id, ...record } of await this.list()) {
      const { user, uid } = record.identity;
      if (!record.parent && user === from.user && uid === from.uid)
        await this.table.put(nameOfKey(id), encodeAccessKey({ ...record, identity: to }));
    }
  }

  /** A host has known this user, so the recorded identity does not stand in for the account. */
  async hadAccount(identity: Identity): Promise<boolean> {
    return (await this.table.get(nameOfAccount(identity))) !== undefined;
  }

  async recordAccount(identity: Identity): Promise<void> {
    if (!(await this.hadAccount(identity))) await this.table.put(nameOfAccount(identity), '1');
  }

  /** For the seals of grants. The first gateway that needs it creates it. */
  async sealingSecret(): Promise<Buffer> {
    for (;;) {
      const secret = await this.table.get(SEALING_SECRET);
      if (secret) return secret;
      await this.table.put(SEALING_SECRET, randomBytes(32), { flags: Cond.DKEY_INSERT }).catch((error: unknown) => {
        if (!isDaosError(error, 'EXIST')) throw error;
      });
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.container.close();
  }

  private async insert({ id, ...record }: AccessKey): Promise<void> {
    await this.table.put(nameOfKey(id), encodeAccessKey(record), { flags: Cond.DKEY_INSERT }).catch((error: unknown) => {
      throw isDaosError(error, 'EXIST') ? new DaosError('EXIST', `access key ${id} exists: revoke it, or choose another ID`) : error;
    });
  }

  /** DER_EXIST if that would revive the keys of a deleted account. */
  private async forgetAccount(identity: Identity): Promise<void> {
    if (!(await this.hadAccount(identity))) return;
    const old = (await this.list()).find((key) => nameOfAccount(key.identity) === nameOfAccount(identity));
    if (old) throw new DaosError('EXIST', `user ${identity.user} had an account: revoke its keys first, such as ${old.id}`);
    await this.table.remove(nameOfAccount(identity));
  }
}

function newSecret(): string {
  return randomBytes(20).toString('hex');
}

function nameOfKey(id: string): string {
  return GENERATED_ID.test(id) ? id : Prefix.CHOSEN_KEY + id;
}

function nameOfAccount({ uid, user }: Identity): string {
  return `${Prefix.ACCOUNT}${uid}:${user}`;
}

function unlessFull(error: unknown): void {
  if (!isDaosError(error, 'NOSPACE')) throw error;
}

/** Every request depends on the keys, so they are replicated even in a pool whose containers have no redundancy by default. */
async function redundancyOf(pool: Pool): Promise<PropValues> {
  const [[factor], { servingRanks = [] }] = await Promise.all([pool.getProps(['rd_fac']), pool.query()]);
  return Number(factor?.value) > 0
    ? {}
    : { rd_lvl: 'rank', rd_fac: String(Math.min(Math.max(servingRanks.length - 1, 0), REDUNDANCY_FACTOR_MAX)) };
}

function encodeAccessKey(record: Omit<AccessKey, 'id'>): string {
  return JSON.stringify({ version: record.limits ? Version.LIMITED : Version.UNLIMITED, ...record });
}

export function decodeAccessKey(id: string, text: string): AccessKey {
  const { version, ...record } = JSON.parse(text) as Omit<AccessKey, 'id'> & { version: unknown };
  if (version !== Version.UNLIMITED && version !== Version.LIMITED)
    throw new DaosError('DF_INCOMPT', `access key ${id} has version ${String(version)}; upgrade this program`);
  return { id, ...record };
}
