import { closeSync, mkdirSync, mkdtempSync, openSync, readSync, rmSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { until } from '@daos/gurt/testing';

import { TempSystem } from '../../src/index.js';
import { Users } from './fixture.js';

type Device = Awaited<ReturnType<Users['devices']>>[number];

const MARKER = '<marker>';
const VALUE = Buffer.concat([Buffer.alloc(10_000, 'a'), Buffer.from(MARKER), Buffer.alloc(10_000, 'b')]);

let work: string;
let temp: TempSystem;
let users: Users;

beforeEach(async () => {
  work = mkdtempSync(join(tmpdir(), 'daos-needed-'));
  const disksOf = (engine: number) => [0, 1].map((index) => join(work, `disk-${engine}-${index}`));
  for (const disk of [0, 1, 2].flatMap(disksOf)) mkdirSync(disk);
  const dataTier = (engine: number) => ({ class: 'file', bdev_list: disksOf(engine), bdev_size: 1 });
  temp = await TempSystem.start({ engines: 3, targets: 1, size: 900_000_000n, dataTier });
  users = await Users.of(temp);
  await temp.daos(['container', 'destroy', 'tank', 'home']);
  await users.dmg('pool set-prop tank scrub:off');
});
afterEach(async () => {
  await users?.close().catch(() => undefined);
  await temp?.remove();
  rmSync(work, { recursive: true });
});

const fail = ({ host, uuid }: Device) => users.dmg(`storage set nvme-faulty --force --host ${host} --uuid ${uuid}`);
const replace = (old: Device, next: Device) =>
  users.dmg(`storage replace nvme --host ${old.host} --old-uuid ${old.uuid} --new-uuid ${next.uuid}`);
const untilShown = (text: string) => until(async () => (await users.dmg('pool query tank')).includes(text), 600);

async function corruptCopyOn(device: Device): Promise<void> {
  const { uuid } = await users.daos.poolConnect('tank');
  const [fd, head] = [openSync(join(device.path, uuid, 'vos-0.data'), 'r+'), Buffer.alloc(32 * 1024 ** 2)];
  readSync(fd, head, 0, head.length, 0);
  expect(head.includes(MARKER)).toBe(true);
  writeSync(fd, '=', head.indexOf(MARKER));
  closeSync(fd);
}

it.each<[string, (old: Device, other: Device) => Promise<void>]>([
  [
    'the rebuild has found the other copy corrupt',
    async (old, other) => {
      await corruptCopyOn(other);
      await fail(old);
      await untilShown('with lost data');
    },
  ],
  [
    'the device of the other copy has failed before the rebuild',
    async (old, other) => {
      await users.dmg('pool set-prop tank self_heal:exclude');
      await fail(old);
      await untilShown('disabled=1');
      await fail(other);
      await users.dmg('pool set-prop tank self_heal:exclude;rebuild');
    },
  ],
])('a readable device is not replaced, and brings its replica back, if %s', async (_, damage) => {
  const container = await users.container('tank', 'safe', { rd_fac: '1', rd_lvl: '1' });
  const kv = await container.kvCreate({ class: 'RP_2G1' });
  await kv.put('key', VALUE);
  const [first, second] = container.objOpen(kv.oid).layout().groups[0]!;
  const [[old, spare], [other]] = [await users.devices(first!.rank), await users.devices(second!.rank)];
  await damage(old!, other!);

  await expect(replace(old!, spare!)).rejects.toThrow(/DER_RF.* is still readable/);
  expect(await users.dmg('pool query tank')).not.toContain('does without it');
  await replace(old!, old!);
  await until(async () => (await kv.get('key', { timeoutMs: 5000 }).catch(() => undefined))?.equals(VALUE) === true, 600);
});
