import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { pollUntil } from '@daos/gurt';

import type { KubeObject } from './objects.js';
import { NODE_ADDRESS, succeeds, type Sandbox } from './sandbox.js';

/** A real kube-apiserver with its etcd. It validates and stores objects; only in a `Cluster` do controllers act on them. */
export class ApiServer {
  private constructor(private readonly sandbox: Sandbox) {}

  /** From then on, `helm` and `kubectl` in the sandbox use it. */
  static async start(sandbox: Sandbox): Promise<ApiServer> {
    const path = (name: string): string => join(sandbox.directory, '.kube', name);
    mkdirSync(path(''));
    const token = randomUUID();
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    writeFileSync(path('accounts.key'), privateKey.export({ type: 'sec1', format: 'pem' }));
    writeFileSync(path('tokens.csv'), `${token},admin,admin,system:masters\n`);
    const config = {
      clusters: [{ name: 'test', cluster: { server: `https://${NODE_ADDRESS}:6443`, 'certificate-authority': path('apiserver.crt') } }],
      users: [{ name: 'test', user: { token } }],
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
      'current-context': 'test',
    };
    writeFileSync(path('config'), JSON.stringify(config), { mode: 0o600 });
    sandbox.background(['etcd', '--data-dir=/run/etcd'], path('etcd.log'));
    const flags = [
      '--etcd-servers=http://127.0.0.1:2379',
      `--advertise-address=${NODE_ADDRESS}`,
      '--allow-privileged=true',
      '--authorization-mode=RBAC',
      '--service-cluster-ip-range=10.79.0.0/24',
      '--kubelet-preferred-address-types=InternalIP',
      `--cert-dir=${path('')}`,
      `--token-auth-file=${path('tokens.csv')}`,
      '--service-account-issuer=https://kubernetes.default.svc',
      `--service-account-key-file=${path('accounts.key')}`,
      `--service-account-signing-key-file=${path('accounts.key')}`,
    ];
    sandbox.background(['kube-apiserver', ...flags], path('apiserver.log'));
    const query = (): Promise<string> => sandbox.run('kubectl', 'get', 'namespace', 'default');
    if (!(await pollUntil(() => succeeds(query()), { everyMs: 1000, timeoutMs: 120_000 }))) await query();
    return new ApiServer(sandbox);
  }

  /** What a kubelet would start pods from, with the API server's defaults filled in. */
  async objects(): Promise<KubeObject[]> {
    const kinds = 'statefulsets,daemonsets,deployments,jobs,services,poddisruptionbudgets,configmaps,secrets';
    return (JSON.parse(await this.sandbox.run('kubectl', 'get', kinds, '--output=json')) as { items: KubeObject[] }).items;
  }
}
