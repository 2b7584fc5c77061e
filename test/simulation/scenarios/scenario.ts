/**
 * Runs scenario files on a small simulated cluster without random faults. A scenario consists of commands,
 * each group followed by `----` and the transcript of its output. The same commands always produce the same
 * transcript.
 */
import { checkVersions } from '../checkers/version-witness.js';
import { ScenarioCluster } from './scenario-cluster.js';

interface Step {
  commands: string[];
  /** Comment lines that precede the commands. */
  lead: string;
}

const separator = '----';

/** Runs a scenario and returns its text with the transcripts replaced by the actual output. */
export function runScenario(text: string): string {
  const cluster = new ScenarioCluster();
  const blocks = parseSteps(text).map(({ lead, commands }) => {
    const transcript = commands.flatMap((command) => cluster.execute(command));
    return [lead + commands.join('\n'), separator, ...transcript, ''].join('\n');
  });
  const finding = checkVersions(cluster.history());
  cluster.end();
  if (finding !== undefined) blocks.push(`not linearizable: ${finding}\n`);
  return blocks.join('\n');
}

function parseSteps(text: string): Step[] {
  const steps: Step[] = [];
  let lead = '';
  let commands: string[] = [];
  let inTranscript = false;
  for (const line of text.split('\n')) {
    if (line === separator) {
      steps.push({ lead, commands });
      lead = '';
      commands = [];
      inTranscript = true;
    } else if (inTranscript) {
      inTranscript = line !== '';
    } else if (line.startsWith('#') || (line === '' && commands.length === 0)) {
      if (line !== '') lead += `${line}\n`;
    } else {
      commands.push(line);
    }
  }
  if (commands.length > 0) throw new Error(`commands without '${separator}': ${commands.join('; ')}`);
  return steps;
}
