import { MgmtMethod } from '@daos/drpc';
import { encodeMessage } from '@daos/proto';
import { DaosResp, FailureDetail, PingRankReq } from '@daos/proto/mgmt/svc';

import { EngineClient } from '../../src/harness/engine_client.js';

describe('an engine that refuses', () => {
  const ping = (answer: Uint8Array) =>
    new EngineClient('/sock', () => Promise.resolve(answer)).call(MgmtMethod.PING_RANK, PingRankReq, { rank: 1 }, DaosResp);
  const status = encodeMessage(DaosResp, { status: -1003 });

  it('is quoted', async () => {
    const detail = encodeMessage(FailureDetail, { detail: 'rank 1 is not here' });
    await expect(ping(Buffer.concat([status, detail]))).rejects.toMatchObject({ der: 'INVAL', detail: 'rank 1 is not here' });
  });

  it("gives its status only where it is DAOS's own", async () => {
    await expect(ping(status)).rejects.toMatchObject({ der: 'INVAL', detail: 'engine call PING_RANK' });
  });
});
