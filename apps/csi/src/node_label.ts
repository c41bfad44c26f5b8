import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';

import { z } from 'zod';

const ACCOUNT_DIRECTORY = '/var/run/secrets/kubernetes.io/serviceaccount';
const TIMEOUT_MS = 30_000;
const nodeSchema = z.object({ metadata: z.object({ labels: z.record(z.string(), z.string()).default({}) }) });

/** The value of a node's label, which a pod cannot get from the downward API. Needs the permission to get nodes. */
export async function nodeLabel(node: string, label: string): Promise<string> {
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port } = process.env;
  if (host === undefined) throw new Error('KUBERNETES_SERVICE_HOST is not set: this command runs in a pod');
  const [ca, token] = await Promise.all(['ca.crt', 'token'].map((name) => readFile(join(ACCOUNT_DIRECTORY, name), 'utf8')));
  const [path, headers] = [`/api/v1/nodes/${encodeURIComponent(node)}`, { Authorization: `Bearer ${token}` }];
  const request = get({ host, port, path, headers, ca, signal: AbortSignal.timeout(TIMEOUT_MS) });
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  if (response.statusCode !== 200) throw new Error(`cannot read node ${node}: the API server replies ${response.statusCode}`);
  const value = nodeSchema.parse(await json(response)).metadata.labels[label];
  if (!value) throw new Error(`node ${node} has no label ${label}: add it with "kubectl label node"`);
  return value;
}
