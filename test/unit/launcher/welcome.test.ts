/** Checks that the launcher's startup message claims no more fault tolerance than the cluster has. */
import { describe, expect, it } from '@jest/globals';
import {
  formatFullyReplicatedNotice,
  formatWelcomeMessage,
  type WelcomeMessageInput,
} from '../../../cli/local/welcome-message.js';

function processes(workers: number): WelcomeMessageInput[] {
  const url = 'http://h:1';
  const started = Array.from({ length: workers }, (_, index): WelcomeMessageInput => {
    return { pid: 101 + index, plan: { role: 'worker', url } };
  });
  return [{ pid: 100, plan: { role: 'controller', url } }, ...started];
}

describe('the launcher’s welcome message', () => {
  it('suggests killing a worker when that is safe', () => {
    const view = { message: 'fully replicated', waitingFor: null, isFullyReplicated: true };
    const text = formatWelcomeMessage(processes(4), view, 'here');
    expect(text).toContain('No data is lost:\n\n  kill -9 101\n');
    expect(text).not.toContain('three replicas');
  });

  it.each([
    [
      1,
      'only 1 replica of each partition',
      null,
      /only 1 replica of each partition\. Three replicas require/,
    ],
    [
      4,
      'only 2 replicas of each partition',
      null,
      /Restart with --replication-factor 0 to use the default of three\./,
    ],
    [4, '256 partitions under-replicated', 'replicas', /three replicas: 256 partitions under-replicated\.\n/],
  ])(
    'shows a warning instead of suggesting to kill a worker for %i workers with %s',
    (workers, message, waitingFor, expected) => {
      const text = formatWelcomeMessage(
        processes(workers),
        { message, waitingFor, isFullyReplicated: false },
        'here',
      );
      expect(text).toMatch(expected);
      expect(text).not.toContain('No data is lost');
    },
  );

  it('adds a bearer token to the examples when access control is enabled', () => {
    const view = { message: 'fully replicated', waitingFor: null, isFullyReplicated: true };
    const requests = (hasRules: boolean) =>
      formatWelcomeMessage(processes(4), view, 'here', { requiresToken: hasRules }).match(
        /curl.* -H "Authorization: Bearer /g,
      );
    expect([requests(true)?.length, requests(false)]).toEqual([3, null]);
  });

  it('shows commands for use from the host when running in a container', () => {
    const view = { message: 'fully replicated', waitingFor: null, isFullyReplicated: true };
    const text = formatWelcomeMessage(processes(4), view, '/data', { container: '4f1c' });
    expect(text).toContain(`\n  docker exec 4f1c sh -c 'kill -9 101'\n`);
    expect(text).toContain('-v kvorum:/data');
    expect(formatFullyReplicatedNotice(processes(3), '4f1c')).toContain(
      `docker exec 4f1c sh -c 'kill -9 101'`,
    );
  });

  it('suggests killing a worker to try a failover once the data is fully replicated', () => {
    expect(formatFullyReplicatedNotice(processes(3))).toContain('No data is lost:\n\n  kill -9 101');
  });
});
