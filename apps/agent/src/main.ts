import { runCliProcess } from '@daos/control/cli';
import { answerHeartbeats } from '@daos/gurt/internal';

import { PROGRAM, withDefaultVerb } from './program.js';

answerHeartbeats();
process.argv.splice(2, Infinity, ...withDefaultVerb(process.argv.slice(2)));
void runCliProcess(PROGRAM);
