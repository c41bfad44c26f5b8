import type { CliVerb } from './definition.js';
import { OUTPUT_OPTION, printOrSave } from './output_file.js';

/** The verb `dump-topology` of daos_server and daos_agent. */
export const DUMP_TOPOLOGY_VERB: CliVerb = {
  name: 'dump-topology',
  description: "show this host's NUMA nodes with their cores, network interfaces and block devices",
  options: [OUTPUT_OPTION],
  run: async (context) => {
    const { formatTopology, readTopology, topologyJson } = await import('../host/topology.js');
    const topology = readTopology();
    printOrSave(context, formatTopology(topology));
    return { json: topologyJson(topology) };
  },
};
