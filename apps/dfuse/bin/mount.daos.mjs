#!/usr/bin/env node
import { keepDebuggerClosed } from '../../../scripts/lib/no_debugger.mjs';
import { sayNotBuilt } from '../../../scripts/lib/not_built.mjs';

keepDebuggerClosed();
void import('../dist/src/mount_helper.js')
  .then(({ mountHelper }) => mountHelper(process.argv.slice(2)))
  .then((code) => (process.exitCode = code), sayNotBuilt);
