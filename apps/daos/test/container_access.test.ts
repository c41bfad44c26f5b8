import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { CONT_UUID, OPEN_TIME, daos, fakeSystem, type FakeSystem, type Ran } from './fake_daos.js';

const HEAD = '# Owner: root@\n# Owner Group: root@\n# Entries:\n';
const DEFAULT = `${HEAD}A::OWNER@:rwdtTaAo\nA:G:GROUP@:rwtT\n`;

function withSnapshots(...snapshots: bigint[]): FakeSystem {
  return fakeSystem({ containers: [{ uuid: CONT_UUID, label: 'f1', type: 'unknown', attrs: new Map(), snapshots }] });
}

/** DAOS's message; where we know more, that follows in parentheses. */
function expectFailure({ code, out, err }: Ran, message: string): void {
  expect({ code, out, err: err.slice(0, `ERROR: daos: ${message}`.length) }).toEqual({ code: 1, out: '', err: `ERROR: daos: ${message}` });
}

describe('daos container snapshots', () => {
  const epoch = `0x${OPEN_TIME.toString(16)}`;

  it('are shown and destroyed by their names', async () => {
    const system = withSnapshots();
    await daos(system, 'container', 'create-snap', 'dp', 'f1', '--snap', 'monday');
    expect((await daos(system, 'container', 'list-snap', 'dp', 'f1')).out).toContain(`${epoch} monday\n`);
    expect((await daos(system, '-j', 'container', 'list-snap', 'dp', 'f1')).out).toContain('"name": "monday"');
    await daos(system, 'container', 'destroy-snap', 'dp', 'f1', '--snap', 'monday');
    expect(system.containers[0]?.snapshots).toEqual([]);
  });

  it('are created, listed and destroyed', async () => {
    const system = withSnapshots();
    expect((await daos(system, 'container', 'create-snap', 'dp', 'f1')).out).toBe(
      `snapshot/epoch ${epoch} has been created (timestamp: 2026-11-23T04:00:53.450+00:00)\n`,
    );
    expect((await daos(system, 'container', 'list-snaps', 'dp', 'f1')).out).toBe(
      `Timestamp                     Epoch              Name\n---------                     -----              ----\n2026-11-23T04:00:53.450+00:00 ${epoch}\n`,
    );
    const { out } = await daos(system, '-j', 'container', 'list-snap', 'dp', 'f1');
    expect(out.replaceAll(/\s/g, '')).toContain(`"response":[{"epoch":${OPEN_TIME},"timestamp":"2026-11-23T04:00:53.450+00:00"}]`);
    expect((await daos(system, 'container', 'destroy-snap', 'dp', 'f1', '--epc', epoch)).code).toBe(0);
    expect(system.containers[0]?.snapshots).toEqual([]);
  });

  it.each([
    [['create-snap', 'dp', 'nosuch'], 'failed to open container "nosuch": DER_NONEXIST(-1005): The specified entity does not exist'],
    [['destroy-snap', 'dp', 'f1', '--snap', 's1'], 'snapshot "s1" not found'],
    [
      ['destroy-snap', 'dp', 'f1', '--epc', '12345'],
      'failed to destroy snapshots of container f1: DER_NONEXIST(-1005): The specified entity does not exist',
    ],
    [['destroy-snap', 'dp', 'f1'], 'must specify one of snapshot name or epoch or epoch range'],
    [
      ['destroy-snap', 'dp', 'f1', '--epcrange', '1-2'],
      'failed to destroy snapshots of container f1: DER_INVAL(-1003): Invalid parameters',
    ],
    [
      ['destroy-snap', 'dp', 'f1', '--epcrange', 'bogus'],
      'invalid argument for flag `-r, --epcrange\' (expected main.EpochRangeFlag): failed to parse "bogus" as epoch range (expected A-B)',
    ],
    [['rollback', 'dp', 'f1', '--snap', 's2'], 'snapshot "s2" not found'],
    [['rollback', 'dp', 'f1'], 'must specify one of snapshot name or epoch'],
    [
      ['rollback', 'dp', 'f1', '--epc', '1'],
      'no snapshot 0x1 (see: daos container list-snap dp f1): DER_NONEXIST(-1005): The specified entity does not exist',
    ],
  ])('refuses %j', async (argv, message) => {
    expectFailure(await daos(withSnapshots(), 'container', ...argv), message);
  });
});

describe('daos container access control', () => {
  let dir: string;
  const file = (name: string, text: string): string => {
    writeFileSync(join(dir, name), text);
    return join(dir, name);
  };
  beforeAll(() => (dir = mkdtempSync(join(tmpdir(), 'daos-acl-'))));
  afterAll(() => rmSync(dir, { recursive: true }));

  it('shows the list, explains it, and writes it to a new file', async () => {
    const system = fakeSystem();
    expect((await daos(system, 'container', 'get-acl', 'dp', 'c1')).out).toBe(DEFAULT);
    expect((await daos(system, 'container', 'get-acl', '-V', 'dp', 'c1')).out).toContain(
      '# Allow::Owner:Read/Write/Destroy-Cont/Get-Prop/Set-Prop/Get-ACL/Set-ACL/Set-Owner\nA::OWNER@:rwdtTaAo\n',
    );
    const outfile = join(dir, 'out');
    expect((await daos(system, 'container', 'get-acl', '-O', outfile, 'dp', 'c1')).code).toBe(0);
    expect(readFileSync(outfile, 'utf8')).toBe(DEFAULT);
    expect((await daos(system, 'container', 'get-acl', '-O', outfile, 'dp', 'c1')).err).toBe(
      `ERROR: daos: failed to open ACL output file: open ${outfile}: file exists\n`,
    );
    expect(JSON.parse((await daos(system, '-j', 'container', 'get-acl', 'dp', 'c1')).out)).toMatchObject({
      response: { entries: ['A::OWNER@:rwdtTaAo', 'A:G:GROUP@:rwtT'], owner_user: 'root@', owner_group: 'root@' },
    });
  });

  it('changes entries, replaces all, and removes one', async () => {
    const system = fakeSystem();
    const run = async (...argv: string[]) => (await daos(system, 'container', ...argv)).out;
    expect(await run('update-acl', 'dp', 'c1', '-e', 'A::alice@:rw')).toBe(`${HEAD}A::OWNER@:rwdtTaAo\nA::alice@:rw\nA:G:GROUP@:rwtT\n`);
    const entries = file('acl', '# comment\nA::OWNER@:rw\nA::bob@:r\n');
    expect(await run('overwrite-acl', 'dp', 'c1', '-f', entries)).toBe(`${HEAD}A::OWNER@:rw\nA::bob@:r\n`);
    expect(await run('delete-acl', 'dp', 'c1', '-P', 'u:bob@')).toBe(`${HEAD}A::OWNER@:rw\n`);
  });

  it.each([
    [['update-acl', 'dp', 'c1', '-e', 'bogus'], 'unable to create ACL structure: DER_INVAL(-1003): Invalid parameters'],
    [['update-acl', 'dp', 'c1'], 'one of --entry or --acl-file must be supplied'],
    [['update-acl', 'dp', 'c1', '-f', '/nonexistent'], 'opening ACL file: open /nonexistent: no such file or directory'],
    [
      ['delete-acl', 'dp', 'c1', '-P', 'u:bob@'],
      'failed to delete ACL for container c1: DER_NONEXIST(-1005): The specified entity does not exist',
    ],
    [['delete-acl', 'dp', 'c1', '-P', 'bogus'], 'unable to parse principal string "bogus": DER_INVAL(-1003): Invalid parameters'],
    [['delete-acl', 'dp', 'c1'], "the required flag `-P, --principal' was not specified"],
    [['set-owner', 'dp', 'c1'], 'at least one of user or group must be supplied'],
    [
      ['set-owner', 'dp', 'nosuch', '--user', 'nobody'],
      'failed to open container "nosuch": DER_NONEXIST(-1005): The specified entity does not exist',
    ],
    [
      ['set-owner', 'dp', 'c1', '--user', 'bob'],
      'failed to set owner for container c1: DER_NONEXIST(-1005): The specified entity does not exist',
    ],
    [['create', 'dp', 'c8', '--acl-file', '/nonexistent'], 'opening ACL file: open /nonexistent: no such file or directory'],
  ])('refuses %j', async (argv, message) => {
    expectFailure(await daos(fakeSystem(), 'container', ...argv), message);
  });

  it('gives the container to others, known here or not', async () => {
    const system = fakeSystem();
    expect((await daos(system, 'container', 'set-owner', 'dp', 'c1', '--user', 'nobody')).out).toBe(
      'Successfully set owner for container c1\n',
    );
    expect((await daos(system, 'container', 'chown', 'dp', 'c1', '--gid', '0', '--user', 'bob', '--no-check')).err).toBe('');
    expect(system.containers[0]?.acl).toMatchObject({ owner: 'bob@', group: 'root@' });
  });

  it("evicts the caller's handles, or everyone's", async () => {
    const system = fakeSystem();
    expect((await daos(system, 'container', 'evict', 'dp', 'c1')).code).toBe(0);
    expect(system.containers[0]?.opened).toMatchObject({ mode: 'rw', evict: true });
    expect((await daos(system, 'container', 'evict', '--all', 'dp', 'c1')).code).toBe(0);
    expect(system.containers[0]?.opened).toMatchObject({ mode: 'ex', evict: true });
  });
});
