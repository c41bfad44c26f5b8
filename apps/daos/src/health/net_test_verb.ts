import { RankSet, parseSize, sizeComplaint, unsigned } from '@daos/control/arguments';
import type { CliVerb } from '@daos/control/cli';

function numbers(text: string): readonly number[] {
  return RankSet.parse(text).ranks;
}

function size(text: string): number {
  const bytes = parseSize(text);
  if (bytes === undefined) throw new Error(sizeComplaint(text));
  return Number(bytes);
}

export const NET_TEST_VERB: CliVerb = {
  name: 'net-test',
  description: 'measure RPC throughput and latency between this client and each engine',
  options: [
    {
      flags: '-r, --ranks <ranks>',
      description: 'ranks to test, such as 0-3,7 (default: all)',
      parse: numbers,
      typeName: 'ui.RankSetFlag',
    },
    {
      flags: '-t, --tags <tags>',
      description: 'tags to test on each rank; 0: system, 2 + t: target t (default: 0)',
      parse: numbers,
      typeName: 'ui.RankSetFlag',
    },
    { flags: '-s, --size <size>', description: 'size of each request and reply (default: 1KiB)', parse: size, typeName: 'ui.ByteSizeFlag' },
    { flags: '-m, --max-inflight <count>', description: 'maximum RPCs in flight (default: 16)', parse: unsigned, typeName: 'uint' },
    { flags: '-c, --rep-count <count>', description: 'RPCs per endpoint (default: 10000)', parse: unsigned, typeName: 'uint' },
    { flags: '-y, --bytes', description: 'show bandwidth in bytes per second instead of bits' },
    { flags: '-v, --verbose', description: 'also show minimum, median and maximum latency' },
  ],
  run: async (context) => (await import('./net_test.js')).run(context),
};
