#!/usr/bin/env node
import { main } from '../dist/src/cost_perf.js';
import { runMain } from '../dist/src/run_main.js';

await runMain('cost_perf', main);
