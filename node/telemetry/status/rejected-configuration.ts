/** Collects the configuration that this worker currently rejects, for its status, metrics and controllers. */
import type { ConfigurationKind } from '../../../core/protocol/model/configuration-kind.js';

export interface ConfigurationRejection {
  kind: ConfigurationKind;
  /** May quote the configuration, so it is shown only to clients that may view the cluster. */
  reason: string;
}

export class RejectedConfiguration {
  private readonly sources = new Map<ConfigurationKind, () => string>();

  /** Registers the source of one kind. `reason` returns the current problem, or '' if there is none. */
  track(kind: ConfigurationKind, reason: () => string): void {
    this.sources.set(kind, reason);
  }

  current(): ConfigurationRejection[] {
    return [...this.sources]
      .map(([kind, reason]) => ({ kind, reason: reason() }))
      .filter(({ reason }) => reason !== '');
  }

  readonly kinds = (): ConfigurationKind[] => this.current().map(({ kind }) => kind);
}
