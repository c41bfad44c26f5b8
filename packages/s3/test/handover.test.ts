import { policyForHeir } from '../src/admin/handover.js';

const ARN = 'arn:aws:iam:::';
const forHeir = (document: string) => policyForHeir(document, { user: 'ann', groups: ['staff'] }, { user: 'svc', groups: ['svc'] });

it.each([
  [{ Principal: { AWS: `${ARN}user/ann` } }, { Principal: { AWS: `${ARN}user/svc` } }],
  [{ NotPrincipal: { AWS: ['ann@', 'joann'] } }, { NotPrincipal: { AWS: ['svc', 'joann'] } }],
  [{ Principal: { AWS: `${ARN}group/staff` } }, { Principal: { AWS: [`${ARN}group/staff`, `${ARN}user/svc`] } }],
  [{ StringEquals: { 'aws:username': 'ann', 's3:prefix': 'ann' } }, { StringEquals: { 'aws:username': 'svc', 's3:prefix': 'ann' } }],
])('a policy with %j treats the heir as the former user, and changes only once', (before, after) => {
  expect(forHeir(JSON.stringify(before))).toBe(JSON.stringify(after));
  expect(forHeir(JSON.stringify(after, null, 2))).toBeUndefined();
});
