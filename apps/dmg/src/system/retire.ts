import { RankSet, systemRetire } from '@daos/control';
import type { VerbContext, VerbResult } from '@daos/control/cli';

import { failAs, withControl } from '../session.js';
import { namedMembers } from './selection.js';

/** `dmg system retire`. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const selection = namedMembers(context);
  const { ranks, vacatedHosts, replicaHosts } = await withControl(context, (client) => systemRetire(client, selection)).catch(
    failAs('system retire failed'),
  );
  const lines = [
    `retired ranks: ${new RankSet(ranks)}`,
    ...replicaHosts.map(
      (host) =>
        `${host} holds a replica of the system database. Before you remove that server or its storage, replace it in mgmt_svc_replicas ` +
        'on all servers and in access_points on all agents, and restart them one at a time',
    ),
    ...vacatedHosts.map(
      (host) => `${host} has no rank left. To remove it, stop its daos_server, and delete it from dmg's hostlist and from monitoring`,
    ),
  ];
  context.io.print(`${lines.join('\n')}\n`);
  return { json: { ranks, vacated_hosts: vacatedHosts, replica_hosts: replicaHosts } };
}
