import { ControlClient } from '@daos/control';
import { until } from '@daos/gurt/testing';
import { GetAttachInfoResp } from '@daos/proto/mgmt/svc';

import { AttachInfoCache } from '../src/attach_info.js';
import { defaultAgentConfig } from '../src/config.js';
import { FakeServers } from './fake_servers.js';

describe('cached attach info', () => {
  it('is given at once, and renewed behind the caller, also when the system was formatted anew', async () => {
    const servers = new FakeServers();
    const { name, port, access_points: hostlist, transport_config } = defaultAgentConfig();
    const client = new ControlClient({ name, port, hostlist, transport_config, path: undefined }, { transport: servers });
    let nowMs = 0;
    const cache = new AttachInfoCache(client, { disabled: false, expirationMinutes: 0, nowMs: () => nowMs });
    const uri = async (): Promise<string | undefined> => (await cache.get()).rankUris[0]?.uri;
    const [old] = servers.info.rankUris;
    expect(await uri()).toBe(old?.uri);

    const moved = 'ofi+tcp://127.0.0.1:20000';
    servers.info = GetAttachInfoResp.fromPartial({ ...servers.info, rankUris: [{ ...old, uri: moved }], dataVersion: 1n });
    nowMs += 60_000;
    expect(await uri()).toBe(old?.uri);
    await until(async () => (await uri()) === moved);
    expect(servers.calls).toHaveLength(2);
  });
});
