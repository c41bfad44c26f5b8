import { DaosError } from '@daos/common';
import type { StorageSurveyReq, StorageSurveyResp } from '@daos/proto/mgmt/recover';

import type { ServerContext } from '../../context.js';

export function storageSurvey(_context: ServerContext, _request: StorageSurveyReq): Promise<StorageSurveyResp> {
  return Promise.reject(new DaosError('NOSYS', 'this server cannot survey its storage'));
}
