import { modeForOtherGroup, modeForOwner, modeWithoutAcl } from '../src/filesystem/copy/access.js';
import type { TreeNode } from '../src/filesystem/copy/folder.js';

const TAGS = { user: 0x02, ownGroup: 0x04, group: 0x08 };

function acl(...entries: [keyof typeof TAGS, number][]): Buffer {
  return Buffer.from([2, 0, 0, 0, ...entries.flatMap(([tag, permissions]) => [TAGS[tag], 0, permissions, 0, 1, 0, 0, 0])]);
}

describe('the mode of a copy', () => {
  it("has the group's own permissions in place of the ACL's mask", () => {
    expect(modeWithoutAcl(0o660, acl(['user', 6], ['ownGroup', 0]))).toBe(0o600);
    expect(modeWithoutAcl(0o2754, acl(['user', 7], ['ownGroup', 7]))).toBe(0o2754);
  });

  it('does not admit a user or group that the ACL excludes', () => {
    expect(modeWithoutAcl(0o644, acl(['user', 0], ['ownGroup', 4]))).toBe(0o600);
    expect(modeWithoutAcl(0o644, acl(['ownGroup', 4], ['group', 0]))).toBe(0o640);
  });

  it('gives another group only what all users had', () => {
    expect([0o640, 0o604, 0o775].map(modeForOtherGroup)).toEqual([0o600, 0o600, 0o755]);
  });

  it('has set-ID bits only for the owner and group of the source', () => {
    const file = (uid: number, gid: number): TreeNode => ({ kind: 'file', uid, gid }) as TreeNode;
    expect([file(1, 1), file(0, 1), file(1, 0)].map((copy) => modeForOwner(0o6755, file(1, 1), copy))).toEqual([0o6755, 0o2755, 0o4755]);
  });
});
