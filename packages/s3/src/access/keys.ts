import { randomBytes } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';

import type { Container, KvObject, Pool, PropValues } from '@daos/client';
import { DaosError, isDaosError, principalIsValid } from '@daos/common';

import { CONFIGURATION_TTL_MS } from '../expiring.js';
import type { Identity } from './identity.js';

export { lookUpUser, type Identity } from './identity.js';

/** No bucket can be created under this name, because it has an underscore. */
export const KEYS_CONTAINER = 's3_keys';
const OWNER_ONLY = ['A::OWNER@:rwdtTaAo'];
const REDUNDANCY_FACTOR_MAX = 2;
const VERSION = 1;
const ID = /^DAOS[0-9A-F]{16}$/;

export interface AccessKey {
  readonly id: string;
  readonly secret: string;
  /** As it was when the key was created. */
  readonly identity: Identity;
  readonly createdMs: number;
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

  async create(identity: Identity): Promise<AccessKey> {
    const invalid = [identity.user, ...identity.groups].find((name) => name.includes('@') || !principalIsValid(`${name}@`));
    if (invalid !== undefined) throw new DaosError('INVAL', `"${invalid}" is not a valid user or group name`);
    const id = `DAOS${randomBytes(8).toString('hex').toUpperCase()}`;
    const record = { secret: randomBytes(20).toString('hex'), identity, createdMs: Date.now() };
    await this.table.put(id, JSON.stringify({ version: VERSION, ...record }));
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
  if (version !== VERSION) throw new DaosError('DF_INCOMPT', `access key ${id} has version ${String(version)}; upgrade this program`);
  return { id, ...record };
}
