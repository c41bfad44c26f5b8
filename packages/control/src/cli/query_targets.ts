import { RankSet } from '../rank_set.js';
import { unsigned } from '../text/unsigned.js';
import type { CliOption } from './definition.js';

/** The options of `pool query-targets` in dmg and daos. */
export const QUERY_TARGETS_OPTIONS: readonly CliOption[] = [
  { flags: '--rank <rank>', description: 'rank of the targets', required: true, parse: unsigned, typeName: 'uint32' },
  {
    flags: '--target-idx <indices>',
    description: 'target indexes, such as 0,2-3 (default: all)',
    parse: (text) => RankSet.parse(text).ranks,
    typeName: 'ui.RankSetFlag',
  },
];
