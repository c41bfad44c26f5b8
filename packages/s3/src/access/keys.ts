import { randomBytes } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';

import type { Container, KvObject, Pool, PropValues } from '@daos/client';
import { Cond, DaosError, isDaosError, principalIsValid } from '@daos/common';

import { CONFIGURATION_TTL_MS } from '../expiring.js';
import type { Identity } from './identity.js';
import type { KeyLimits } from './key_limits.js';

export { lookUpUser, type Identity } from './identity.js';
export type { KeyLimits } from './key_limits.js';

/** No bucket can be created under this name, because it has an underscore. */
export const KEYS_CONTAINER = 's3_keys';
const OWNER_ONLY = ['A::OWNER@:rwdtTaAo'];
const REDUNDANCY_FACTOR_MAX = 2;
/** A key with limits has a version of its own, so that a gateway that would ignore them refuses it. */
const Version = { UNLIMITED: 1, LIMITED: 2 } as const;
const SEALING_SECRET = 'seal';
const ID = /^DAOS[0-9A-F]{16}$/;

export interface AccessKey {
  readonly id: string;
  readonly secret: string;
  /** As it was when the key was created. */
  readonly identity: Identity;
  readonly createdMs: number;
  readonly limits?: KeyLimits;
}

/** The access keys of a pool: one JSON record per key ID, in a container that only its owner can read. */
export class AccessKeys implements AsyncDisposable {
  private constructor(
    private readonly container: Container,
    private readonly table: KvObject,
  ) {}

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
    return new AccessKeys(container, await container.kv('keys'));
  }

  async create(identity: Identity, limits: KeyLimits = {}): Promise<AccessKey> {
    const invalid = [identity.user, ...identity.groups].find((name) => name.includes('@') || !principalIsValid(`${name}@`));
    if (invalid !== undefined) throw new DaosError('INVAL', `"${invalid}" is not a valid user or group name`);
    const id = `DAOS${randomBytes(8).toString('hex').toUpperCase()}`;
    const isLimited = Object.values(limits).some((limit) => limit !== undefined);
    const record = { secret: randomBytes(20).toString('hex'), identity, createdMs: Date.now(), ...(isLimited && { limits }) };
    await this.table.put(id, JSON.stringify({ version: isLimited ? Version.LIMITED : Version.UNLIMITED, ...record }));
    return { id, ...record };
  }

  async find(id: string): Promise<AccessKey | undefined> {
    const text = ID.test(id) ? await this.table.get(id, 'utf8') : undefined;
    return text === undefined ? undefined : decodeAccessKey(id, text);
  }

  /** Oldest first. */
  async list(): Promise<AccessKey[]> {
    const keys: (AccessKey | undefined)[] = [];
    for await (const id of this.table.keys()) keys.push(await this.find(id.toString()));
    return keys.filter((key) => key !== undefined).sort((a, b) => a.createdMs - b.createdMs);
  }

  /** When it returns, no gateway accepts a new request with the key. DER_NONEXIST for an unknown one. */
  async revoke(id: string): Promise<void> {
    if (!(await this.find(id))) throw new DaosError('NONEXIST', `there is no access key "${id}"`);
    await this.table.remove(id);
    await setTimeout(CONFIGURATION_TTL_MS);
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
}

/** Every request depends on the keys, so they are replicated even in a pool whose containers have no redundancy by default. */
async function redundancyOf(pool: Pool): Promise<PropValues> {
  const [[factor], { enabledRanks }] = await Promise.all([pool.getProps(['rd_fac']), pool.query()]);
  return Number(factor?.value) > 0 ? {} : { rd_lvl: 'rank', rd_fac: String(Math.min(enabledRanks.length - 1, REDUNDANCY_FACTOR_MAX)) };
}

export function decodeAccessKey(id: string, text: string): AccessKey {
  const { version, ...record } = JSON.parse(text) as Omit<AccessKey, 'id'> & { version: unknown };
  if (version !== Version.UNLIMITED && version !== Version.LIMITED)
    throw new DaosError('DF_INCOMPT', `access key ${id} has version ${String(version)}; upgrade this program`);
  return { id, ...record };
}
