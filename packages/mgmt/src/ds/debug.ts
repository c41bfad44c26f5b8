import { DaosError } from '@daos/common';
import type { Xstream } from '@daos/engine';
import { faults, getLogger, markLog } from '@daos/gurt';

import { MGMT_MARK, MGMT_PARAMS_SET, MGMT_TGT_MARK, MGMT_TGT_PARAMS_SET, ParamKey } from '../rpc.js';

const log = getLogger('mgmt');
const MARK_CHARS_MAX = 1024;

interface Param {
  readonly key: number;
  readonly value: number;
  readonly extra: number;
}

/** What clients may change for a test or an analysis: run-time parameters and marks in the log, of one engine or all. */
export function serveDebugging(xs: Xstream): void {
  xs.handle(MGMT_PARAMS_SET, async ({ input }) => {
    const { rank, key, value, extra } = input;
    if (rank === undefined) await xs.cart.collective(MGMT_TGT_PARAMS_SET, { key, value, extra });
    else if (rank === xs.engine.rank) await setParam(xs, { key, value, extra });
    else throw new DaosError('INVAL', `parameters of rank ${rank} reached rank ${xs.engine.rank}`);
    return { output: {} };
  });
  xs.cart.handleCollective(MGMT_TGT_PARAMS_SET, async ({ input }) => {
    await setParam(xs, input);
    return { output: {} };
  });
  xs.handle(MGMT_MARK, async ({ input }) => {
    checkMark(input.mark);
    await xs.cart.collective(MGMT_TGT_MARK, input);
    return { output: {} };
  });
  xs.cart.handleCollective(MGMT_TGT_MARK, ({ input }) => {
    checkMark(input.mark);
    markLog(input.mark);
    return { output: {} };
  });
}

/**
 * In all threads of this engine. DER_NOSYS when it was not started with a D_FI_CONFIG: whoever reaches an engine could make
 * it fail. DER_INVAL for a key that is none and for a value that does not fit it.
 */
async function setParam(xs: Xstream, { key, value, extra }: Param): Promise<void> {
  if (!faults.isConfigured) throw new DaosError('NOSYS', 'this engine was started without fault injection (D_FI_CONFIG)');
  switch (key) {
    case ParamKey.FAIL_LOC:
      if (extra !== 0) await xs.changeFaults({ kind: 'value', failValue: extra });
      await xs.changeFaults({ kind: 'location', failLoc: value });
      break;
    case ParamKey.FAIL_VALUE:
      await xs.changeFaults({ kind: 'value', failValue: value });
      break;
    case ParamKey.FAIL_NUM:
      await xs.changeFaults({ kind: 'number', failNum: value });
      break;
    default:
      throw new DaosError('INVAL', `unknown parameter ${key}`);
  }
  log.warn(`a client has set parameter ${key} to 0x${value.toString(16)}`);
}

function checkMark(mark: string): void {
  if (mark === '' || mark.length > MARK_CHARS_MAX)
    throw new DaosError('INVAL', `a log mark must be 1 to ${MARK_CHARS_MAX} characters, not ${mark.length}`);
}
