import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { DaosError } from '@daos/common';
import { ACLResp } from '@daos/proto/mgmt/acl';

import { dmg, scratch, setUp, tearDown } from './harness.js';

beforeAll(setUp);
afterAll(tearDown);

describe('pool access control', () => {
  const answers = {
    PoolGetACL: ACLResp.fromPartial({ acl: { entries: ['A::OWNER@:rw', 'A:G:GROUP@:rw'], ownerUser: 'root@', ownerGroup: 'root@' } }),
  };

  it('is shown, explained and written to a file once', async () => {
    const text = '# Owner: root@\n# Owner Group: root@\n# Entries:\nA::OWNER@:rw\nA:G:GROUP@:rw\n';
    expect((await dmg(answers, 'pool', 'get-acl', 'p1')).out).toBe(text);
    expect((await dmg(answers, 'pool', 'get-acl', '-v', 'p1')).out).toContain('# Allow:Group:Owner-Group:Read/Write\nA:G:GROUP@:rw\n');
    const file = scratch('acl.out');
    expect((await dmg(answers, 'pool', 'get-acl', '--outfile', file, 'p1')).out).toBe(`Wrote ACL to output file: ${file}\n`);
    expect(existsSync(file) && readFileSync(file, 'utf8')).toBe(text);
    expect((await dmg(answers, 'pool', 'get-acl', '--outfile', file, 'p1')).err).toBe(`ERROR: dmg: file already exists: ${file}\n`);
  });

  it('is changed by an entry or a file, not by both or none', async () => {
    const file = scratch('acl.in');
    writeFileSync(file, '# comment\n\nA::bob@:r\n');
    let entries: readonly string[] = [];
    const update = {
      PoolUpdateACL: (request: { entries: string[] }) => {
        entries = request.entries;
        return answers.PoolGetACL;
      },
    };
    expect((await dmg(update, 'pool', 'update-acl', 'p1', '-a', file)).out).toMatch(
      /^Pool-update-ACL command succeeded, ID: p1\n# Owner: root@\n/,
    );
    expect(entries).toEqual(['A::bob@:r']);
    writeFileSync(file, '\ufeff# comment\r\n\r\nA::bob@:zz\r\n');
    const complaint = `DER_INVAL(-1003): Invalid parameters (${file}, line 3: invalid access control entry "A::bob@:zz": unknown permission "z")`;
    expect(await dmg(update, 'pool', 'update-acl', 'p1', '-a', file)).toMatchObject({
      code: 1,
      calls: [],
      err: `ERROR: dmg: Pool-update-ACL command failed: ${complaint}\n`,
    });
    expect((await dmg(update, 'pool', 'create', '-z', '1G', '-a', file, 'p1')).err).toBe(`ERROR: dmg: pool create failed: ${complaint}\n`);
    expect(JSON.parse((await dmg(update, '-j', 'pool', 'overwrite-acl', 'p1', '-a', file)).out)).toMatchObject({
      error: complaint,
      status: -1003,
    });
    expect((await dmg({}, 'pool', 'update-acl', 'p1')).err).toBe('ERROR: dmg: either ACL file or entry parameter is required\n');
    const bad = await dmg({ PoolUpdateACL: new DaosError('INVAL') }, '-j', 'pool', 'update-acl', 'p1', '-e', 'bogus');
    expect(JSON.parse(bad.out)).toEqual({
      response: { ACL: { entries: null, owner_user: '', owner_group: '' } },
      error: 'DER_INVAL(-1003): Invalid parameters',
      status: -1003,
    });
  });
});
