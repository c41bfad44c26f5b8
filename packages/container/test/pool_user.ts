import { PoolConnectFlag, type PropertyEntry, type Uuid } from '@daos/common';
import type { AuthSys } from '@daos/security/rpc';

import { contDestroy } from '../src/ds/ops/destroy.js';
import type { Opened } from '../src/ds/ops/open.js';
import type { HandleRef } from '../src/ds/ops/open_handle.js';
import type { ContFixture } from './service_fixture.js';

/** Somebody who has connected to the pool of a fixture, and works through that one handle. */
export class PoolUser {
  private constructor(
    private readonly fixture: ContFixture,
    readonly poolHandle: Uuid,
  ) {}

  static async connect(fixture: ContFixture, user: AuthSys, flags: number = PoolConnectFlag.RW): Promise<PoolUser> {
    return new PoolUser(fixture, await fixture.connect(user, flags));
  }

  create(label?: string, props?: readonly PropertyEntry[], container?: Uuid): Promise<Uuid> {
    return this.fixture.makeContainer(this.poolHandle, label, props, container);
  }

  open(container: Uuid | { label: string }, flags: number): Promise<Opened & { under: HandleRef }> {
    return this.fixture.open(this.poolHandle, container, flags);
  }

  destroy(container: Uuid | { label: string }, force = false): Promise<void> {
    return contDestroy(this.fixture.service, this.fixture.op(), { poolHandle: this.poolHandle, container, force });
  }
}
