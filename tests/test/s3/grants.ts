// Grants and denials in the bucket of the current test.
import { until } from '@daos/gurt/testing';
import type { Credentials } from '@daos/s3/testing';

import { Bucket, dfs, gateway, local, outcome } from './fixture.js';

export const DENIED = '403 AccessDenied';
export const acl = (name: string) => ({ headers: { 'x-amz-acl': name }, body: '' });
export const modeOf = async (path: string) => (await dfs.stat(path)).mode & 0o777;
export const anonymous = async (path: string, init: RequestInit = {}, url = gateway.url) =>
  (await fetch(`${url}/${Bucket}/${path}`, init)).status;

export function statement(Effect: string, user: string, Action: string | string[], key = '/*', Condition?: object) {
  const Principal = user === '*' ? user : { AWS: `arn:aws:iam:::user/${user}` };
  return { Effect, Principal, Action, Resource: `arn:aws:s3:::${Bucket}${key}`, Condition };
}

export const setPolicy = (Statement: object[], key: Credentials = local.key) =>
  outcome('PUT ?policy', { key, body: JSON.stringify({ Version: '2012-10-17', Statement }) });

export async function admit(entry: string, key: Credentials, expected = '200') {
  await dfs.container.updateAcl([entry]);
  await until(async () => (await outcome('GET ?location', { key })) === expected, 100);
}
