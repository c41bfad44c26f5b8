import { configureLogging, errorMessage, steadyOutput } from '@daos/gurt';

import { csiProgram } from './program.js';

steadyOutput();
if (!process.env['D_LOG_MASK']) configureLogging({ mask: 'WARN,misc=INFO' });
csiProgram()
  .parseAsync()
  .then(
    () => process.exit(0),
    (error: unknown) => process.stderr.write(`ERROR: daos_csi: ${errorMessage(error)}\n`, () => process.exit(1)),
  );
