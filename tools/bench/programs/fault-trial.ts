/**
 * Runs one trial of the `faults` scenario as the first process of new network, mount and PID namespaces. When
 * it exits, the kernel removes the servers, links, packet filters and data.
 *
 *   node fault-trial.js OPTIONS_AS_JSON
 */
import { runTrial, type Outcome, type TrialOptions } from '../faults/trial.js';

const reply = (outcome: Outcome) => process.send?.(outcome);
process.on('disconnect', () => process.exit(0));
// This also covers background tasks, such as a periodic fault.
process.on('uncaughtException', (error) => reply({ inconclusive: error.message }));
void runTrial(JSON.parse(process.argv[2] ?? '') as TrialOptions).then(reply);
