// Checks the programs that the kind scripts need, and selects the container engine.
import { capture, tryCapture } from './steps.mjs';

/** The engines in the order in which kind tries them, with the start of their `-v` output. */
const detectedEngines = {
  docker: 'Docker version',
  nerdctl: 'nerdctl version',
  finch: 'finch version',
  podman: 'podman version',
};

/**
 * Returns the engine that kind uses, or undefined if none is installed. A `docker` command that runs Podman
 * does not count as Docker.
 *
 * @param requested - The value of KIND_EXPERIMENTAL_PROVIDER.
 * @param readVersion - Returns the output of `ENGINE -v`, or undefined if that fails.
 */
export function selectEngine(requested, readVersion) {
  const names = Object.keys(detectedEngines);
  if (!requested) return names.find((name) => readVersion(name)?.startsWith(detectedEngines[name]));
  if (![...names, 'nerdctl.lima'].includes(requested))
    throw new Error(`KIND_EXPERIMENTAL_PROVIDER is '${requested}', but must be one of ${names.join(', ')}`);
  return readVersion(requested) === undefined ? undefined : requested;
}

/** Returns whether the output of `helm version --short` is 3.14 or later, which can keep a release's values. */
export function isSupportedHelm(version) {
  const [, major, minor] = (/v(\d+)\.(\d+)/.exec(version) ?? []).map(Number);
  return major > 3 || (major === 3 && minor >= 14);
}

/**
 * Checks that kind is installed and that a container engine is running, and returns the engine's command.
 *
 * @param needs - `kubectl` also checks kubectl. `build` also checks Helm and the image builder.
 * @throws Error that lists every missing prerequisite.
 */
export async function checkPrerequisites({ kubectl = false, build = false }) {
  const requested = process.env.KIND_EXPERIMENTAL_PROVIDER;
  const engine = selectEngine(requested, (name) => tryCapture(name, ['-v']));
  const problems = [];
  const works = (command, ...commandArguments) => tryCapture(command, commandArguments) !== undefined;
  if (!works('kind', 'version')) problems.push('kind is not installed: https://kind.sigs.k8s.io');
  if (kubectl && !works('kubectl', 'version', '--client'))
    problems.push('kubectl is not installed: https://kubernetes.io/docs/tasks/tools');
  if (build && !isSupportedHelm(tryCapture('helm', ['version', '--short']) ?? ''))
    problems.push('Helm 3.14 or later is not installed: https://helm.sh');
  if (engine === undefined) problems.push(`${requested || 'Docker or Podman'} is not installed`);
  else problems.push(...(await checkEngineIsRunning(engine)));
  if (build && engine === 'docker' && !works('docker', 'buildx', 'version'))
    problems.push('Docker Buildx is not installed: https://docs.docker.com/go/buildx');
  if (problems.length > 0)
    throw new Error(['missing prerequisites; nothing was changed:', ...problems].join('\n  - '));
  return engine;
}

async function checkEngineIsRunning(engine) {
  try {
    await capture(engine, ['info']);
    return [];
  } catch (error) {
    const remedy = 'Start it, or select another engine with KIND_EXPERIMENTAL_PROVIDER';
    return [`${engine} is not running or not accessible. ${remedy}.\n    ${error.message}`];
  }
}
