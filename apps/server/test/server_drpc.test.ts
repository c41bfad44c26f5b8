import { join } from 'node:path';

import { DrpcModule, SecMethod, SrvMethod, drpcCall } from '@daos/drpc';
import { encodeMessage } from '@daos/proto';
import { ValidateCredReq, ValidateCredResp } from '@daos/proto/security/auth';
import {
  GetPoolSvcReq,
  GetPoolSvcResp,
  ListPoolsReq,
  ListPoolsResp,
  NotifyReadyReq,
  PoolFindByLabelReq,
  PoolFindByLabelResp,
} from '@daos/proto/srv/srv';
import { credentialSign } from '@daos/security/credential';

import { createPool, removeSystems, running } from './server_fixture.js';
import type { TestSystem } from './server_harness.js';

afterEach(removeSystems);

describe('dRPC', () => {
  const call = (system: TestSystem, module: number, method: number, body: Uint8Array) =>
    drpcCall(join(system.dir, 'run', 'daos_server.sock'), module, method, body);

  it('finds pools for engines', async () => {
    const system = await running();
    const { uuid } = await createPool(system, 'tank');
    const byLabel = async (label: string) =>
      PoolFindByLabelResp.decode(
        await call(system, DrpcModule.SRV, SrvMethod.POOL_FIND_BYLABEL, encodeMessage(PoolFindByLabelReq, { label })),
      );
    const byUuid = async (id: string) =>
      GetPoolSvcResp.decode(await call(system, DrpcModule.SRV, SrvMethod.GET_POOL_SVC, encodeMessage(GetPoolSvcReq, { uuid: id })));
    expect(await byLabel('tank')).toEqual({ status: 0, uuid, svcreps: [0] });
    expect((await byLabel('nosuch')).status).toBe(-1005);
    expect(await byUuid(uuid)).toEqual({ status: 0, svcreps: [0] });
    expect((await byUuid('garbage')).status).toBe(-1005);
    const list = ListPoolsResp.decode(
      await call(system, DrpcModule.SRV, SrvMethod.LIST_POOLS, encodeMessage(ListPoolsReq, { includeAll: false })),
    );
    expect(list.pools).toEqual([{ uuid, label: 'tank', svcreps: [0] }]);
  });

  it('proves credentials and refuses forged ones', async () => {
    const system = await running();
    const credential = credentialSign(
      { user: 'alice@', group: 'users@', groups: [], machine: 'host', stamp: 0n, secctx: '' } as never,
      undefined,
    );
    const validate = async (cred: typeof credential | undefined) =>
      ValidateCredResp.decode(await call(system, DrpcModule.SEC, SecMethod.VALIDATE_CREDS, encodeMessage(ValidateCredReq, { cred })));
    expect((await validate(credential)).token?.data.length).toBeGreaterThan(0);
    const forged = { ...credential, verifier: { flavor: 1, data: Buffer.alloc(64) } };
    expect((await validate(forged)).status).toBe(-1001);
    expect((await validate(undefined)).status).toBe(-1003);
  });

  it('refuses engines that are not configured, sockets that do not exist and garbage', async () => {
    const system = await running();
    const notify = (fields: object) =>
      call(system, DrpcModule.SRV, SrvMethod.NOTIFY_READY, encodeMessage(NotifyReadyReq, NotifyReadyReq.fromPartial(fields)));
    await expect(notify({ instanceIdx: 7, drpcListenerSock: '/x' })).rejects.toMatchObject({ der: 'IO' });
    await expect(notify({ instanceIdx: 0, drpcListenerSock: '/x' })).rejects.toMatchObject({ der: 'IO' });
    await expect(call(system, DrpcModule.SRV, SrvMethod.NOTIFY_READY, Buffer.from('ffff', 'hex'))).rejects.toMatchObject({ der: 'PROTO' });
    await expect(call(system, DrpcModule.SRV, 399, Buffer.alloc(0))).rejects.toMatchObject({ der: 'NOSYS' });
    await expect(call(system, 60, 1, Buffer.alloc(0))).rejects.toMatchObject({ der: 'NOSYS' });
  });
});
