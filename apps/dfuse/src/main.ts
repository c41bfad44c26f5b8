import { answerHeartbeats } from '@daos/gurt/internal';

import { runDfuse } from './run.js';

answerHeartbeats();
void runDfuse(process.argv.slice(2)).then((code) => (process.exitCode = code));
