#!/usr/bin/env node
import { main } from '../dist/src/cost_report.js';
import { runMain } from '../dist/src/run_main.js';

await runMain('cost_report', main);
