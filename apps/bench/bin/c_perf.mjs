#!/usr/bin/env node
import { main } from '../dist/src/c_perf.js';
import { runMain } from '../dist/src/run_main.js';

await runMain('c_perf', main);
