#!/usr/bin/env node
import { keepDebuggerClosed } from '../../../scripts/lib/no_debugger.mjs';
import { sayNotBuilt } from '../../../scripts/lib/not_built.mjs';

keepDebuggerClosed();
void import('../dist/src/privileged/main.js')
  .then(({ main }) => main(process.argv.slice(2)))
  .then((code) => (process.exitCode = code), sayNotBuilt);
