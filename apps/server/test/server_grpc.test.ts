import { connect } from 'node:net';

import { getAttachInfo, leaderQuery, systemQuery } from '@daos/control';
import { unaryMethod } from '@daos/proto';
import { DaosResp } from '@daos/proto/mgmt/svc';
import { SystemQueryReq, SystemQueryResp, SystemSetAttrReq, SystemGetAttrReq, SystemGetAttrResp } from '@daos/proto/mgmt/system';

import { removeSystems, running } from './server_fixture.js';

const QUERY = unaryMethod('/mgmt.MgmtSvc/SystemQuery', SystemQueryReq, SystemQueryResp);

afterEach(removeSystems);

describe('calls', () => {
  it('checks system name, version and component', async () => {
    const system = await running();
    const { transport } = system.client;
    const query = (sys: string) => transport.call(system.address, QUERY, SystemQueryReq.fromPartial({ sys }), { timeoutMs: 120_000 });
    await expect(query('other-2.9.100')).rejects.toMatchObject({ code: 603 });
    await expect(query('')).rejects.toMatchObject({ code: 603 });
    expect((await query('daos_server')).members).toHaveLength(1);
    await expect(
      transport.call(
        system.address,
        unaryMethod('/mgmt.MgmtSvc/FaultInjectReport', SystemQueryReq, DaosResp),
        SystemQueryReq.fromPartial({}),
        {
          timeoutMs: 120_000,
        },
      ),
    ).rejects.toThrow(/Unimplemented|UNIMPLEMENTED|not implement/);
  });

  it('survives random bytes on the control port', async () => {
    const system = await running();
    await new Promise<void>((resolve) => {
      const socket = connect(system.port, '127.0.0.1', () => {
        socket.end(Buffer.alloc(5000, 0xa5));
      });
      socket
        .on('close', () => {
          resolve();
        })
        .on('error', () => undefined)
        .resume();
    });
    expect((await systemQuery(system.client)).members).toHaveLength(1);
  });

  it('tells attach info, the leader, attributes and properties', async () => {
    const system = await running();
    const info = await getAttachInfo(system.client, { allRanks: true });
    expect(info.rankUris).toMatchObject([{ rank: 0, uri: 'ofi+tcp://127.0.0.1:20000', numCtxs: 4 }]);
    expect(info.clientNetHint).toMatchObject({ provider: 'ofi+tcp', netDevClass: 772, srvSrxSet: 1 });
    expect(info).toMatchObject({ msRanks: [0], sys: 'daos_server' });
    expect(await leaderQuery(system.client)).toMatchObject({ leader: system.address });
    const { transport, sys } = system.client;
    const set = (attributes: Record<string, string>) =>
      transport.call(
        system.address,
        unaryMethod('/mgmt.MgmtSvc/SystemSetAttr', SystemSetAttrReq, DaosResp),
        {
          sys,
          attributes,
        },
        { timeoutMs: 120_000 },
      );
    const get = (keys: string[]) =>
      transport.call(
        system.address,
        unaryMethod('/mgmt.MgmtSvc/SystemGetAttr', SystemGetAttrReq, SystemGetAttrResp),
        { sys, keys },
        { timeoutMs: 120_000 },
      );
    await set({ owner: 'alice', room: '7' });
    await set({ room: '' });
    expect((await get([])).attributes).toEqual({ owner: 'alice' });
    await expect(get(['nosuch'])).rejects.toThrow(/unable to find system attribute with key "nosuch"/);
    await expect(set({ 'prop.self_heal': 'none' })).rejects.toMatchObject({ der: 'INVAL' });
  });
});
