import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import {
  NotReplicaError,
  getAttachInfo,
  poolCreate,
  poolDestroy,
  poolExclude,
  storageFormat,
  systemQuery,
  systemStart,
  systemStop,
  type ControlOptions,
} from '@daos/control';
import { unaryMethod } from '@daos/proto';
import { SystemQueryReq, SystemQueryResp } from '@daos/proto/mgmt/system';

import { TestSystem } from '../server_harness.js';

const GIB = 1024n ** 3n;
const QUERY = unaryMethod('/mgmt.MgmtSvc/SystemQuery', SystemQueryReq, SystemQueryResp);
const OPTIONS: ControlOptions = { timeoutMs: 20_000 };

describe('a server without the management service', () => {
  let leader: TestSystem;
  let other: TestSystem;

  beforeAll(async () => {
    leader = await TestSystem.create();
    other = await TestSystem.create();
    other.leaderPort = leader.port;
    await leader.start({ autoFormat: true });
    await leader.waitJoined(1);
    await other.start({ autoFormat: true });
    await leader.waitJoined(2);
    await other.waitFor(() => readFileSync(other.logFile, 'utf8').includes('all 1 engines'));
  });
  afterAll(async () => {
    await other.remove();
    await leader.remove();
  });

  const states = async () =>
    (await systemQuery(leader.client, {}, OPTIONS)).members.map((member) => [member.rank, member.addr, member.state]);

  const startsOfOther = () => readFileSync(other.logFile, 'utf8').split('all 1 engines').length;
  const memberOne = async () => (await systemQuery(leader.client, {}, OPTIONS)).members.find(({ rank }) => rank === 1);

  it('joins its engine through the leader and sends callers there', async () => {
    expect(await states()).toEqual([
      [0, `127.0.0.1:${leader.port}`, 'joined'],
      [1, `127.0.0.1:${other.port}`, 'joined'],
    ]);
    const asked = other.client.transport.call(`127.0.0.1:${other.port}`, QUERY, SystemQueryReq.fromPartial({ sys: other.client.sys }), {
      timeoutMs: 120_000,
    });
    await expect(asked).rejects.toBeInstanceOf(NotReplicaError);
    expect((await systemQuery(other.client, {}, OPTIONS)).members).toHaveLength(2);
    const info = await getAttachInfo(other.client, { allRanks: true }, OPTIONS);
    expect([info.rankUris.map((entry) => entry.rank), info.msRanks]).toEqual([[0, 1], [0]]);
  });

  it('tells the leader what room its engine has', async () => {
    const params = { user: 'u@', userGroup: 'g@', ranks: [0, 1] };
    const label = (text: string) => [{ number: 1, value: { $case: 'strval' as const, value: text } }];
    const create = (text: string, nvme: bigint) =>
      poolCreate(leader.client, { ...params, properties: label(text), tierBytes: [GIB / 8n, nvme] }, OPTIONS);
    await create('tank', 3n * GIB);
    await expect(create('lake', 2n * GIB)).rejects.toMatchObject({ der: 'NOSPACE' });
    await poolDestroy(leader.client, 'tank', {}, OPTIONS);
  });

  it('stops and starts its ranks for the leader', async () => {
    const { results } = await systemStop(leader.client, { ranks: '1', force: true }, OPTIONS);
    expect(results).toMatchObject([{ rank: 1, errored: false, state: 'stopped', addr: `127.0.0.1:${other.port}` }]);
    expect((await states())[1]?.[2]).toBe('stopped');
    await systemStart(leader.client, { ranks: '1' }, OPTIONS);
    expect((await states())[1]?.[2]).toBe('joined');
  });

  it('gives an engine whose storage was lost its rank back, as soon as no pool counts on it', async () => {
    const properties = [{ number: 1, value: { $case: 'strval' as const, value: 'reef' } }];
    await poolCreate(leader.client, { user: 'u@', userGroup: 'g@', ranks: [0, 1], properties, tierBytes: [GIB / 8n, GIB] }, OPTIONS);
    const before = await memberOne();
    await other.stop();
    rmSync(join(other.dir, 'engine0'), { recursive: true });
    await other.start();
    const format = () => storageFormat(leader.client, { ...OPTIONS, hosts: [`127.0.0.1:${other.port}`], replace: true });
    await other.waitFor(() => other.server !== undefined && readFileSync(other.logFile, 'utf8').includes('SCM format required'));
    await format();
    await other.waitFor(() => readFileSync(other.logFile, 'utf8').includes('rank 1 cannot be replaced while it is enabled in pools: reef'));
    await poolExclude(leader.client, 'reef', { ranks: [1] }, OPTIONS);
    const starts = startsOfOther();
    await format();
    await other.waitFor(() => startsOfOther() > starts);
    const after = await memberOne();
    expect([after?.state, after?.uuid === before?.uuid]).toEqual(['joined', false]);
    expect(await states()).toHaveLength(2);
    expect((await format()).answers).toEqual([]);
    await poolDestroy(leader.client, 'reef', { force: true, recursive: true }, OPTIONS);
  });

  it('reports an engine that died; unreachable, its ranks are reported too', async () => {
    const pid = () => Number(/"pid":(\d+)/.exec(readFileSync(join(other.mount(), 'engine.pid'), 'utf8'))?.[1]);
    process.kill(pid(), 'SIGKILL');
    await leader.waitFor(() => readFileSync(leader.logFile, 'utf8').includes('rank 1: Joined->Errored'));
    await leader.waitJoined(2);
    await other.stop();
    const { results } = await systemStop(leader.client, { ranks: '1', force: true }, OPTIONS);
    expect(results).toMatchObject([{ rank: 1, errored: true, state: 'unresponsive' }]);
  });
});
