import { runDfuse } from './run.js';

void runDfuse(process.argv.slice(2)).then((code) => (process.exitCode = code));
