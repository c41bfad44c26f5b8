import { TempSystem } from '../../src/index.js';
import { Users } from './fixture.js';

describe('a rank of which one target is excluded', () => {
  let temp: TempSystem;
  let users: Users;

  const totalBytes = async () => JSON.parse(await users.dmg('--json pool query tank')).response.tier_stats[1].total;

  beforeAll(async () => {
    temp = await TempSystem.start({ engines: 2, targets: 2 });
    users = await Users.of(temp);
    expect(await temp.daos(['container', 'destroy', 'tank', 'home'])).toMatchObject({ code: 0 });
  });
  afterAll(async () => {
    await users?.close().catch(() => undefined);
    await temp?.remove();
  });

  it('counts with the space of its other targets', async () => {
    const before = await totalBytes();
    await users.dmg('pool exclude tank --ranks 1 --target-idx 0');
    await users.rebuilt(1);
    expect(await totalBytes()).toBe((before * 3) / 4);
  });

  it('hears of evicted handles', async () => {
    const kv = await (await users.container('tank', 'data', { rd_fac: '0' })).kvCreate({ class: 'SX' });
    const putAll = () => Promise.allSettled(Array.from({ length: 30 }, (_, key) => kv.put(`${key}`, 'value')));
    expect((await putAll()).filter(({ status }) => status === 'rejected')).toEqual([]);
    expect(await temp.daos(['container', 'evict', 'tank', 'data'])).toMatchObject({ code: 0 });
    expect((await putAll()).filter(({ status }) => status === 'fulfilled')).toEqual([]);
  });

  it("counts for the redundancy of S3's keys", async () => {
    expect(await temp.daos(['s3', 'create-key', 'tank'])).toMatchObject({ code: 0 });
    expect((await temp.daos(['container', 'get-prop', 'tank', 's3_keys'])).stdout).toMatch(/rd_fac.*1 *$/m);
    expect(await temp.daos(['container', 'destroy', 'tank', 's3_keys'])).toMatchObject({ code: 0 });
  });

  it('is drained with its system', async () => {
    expect(await users.dmg('system drain --ranks 1')).toMatch(/tank +1 +OK/);
    await users.rebuilt(2);
  });
});
