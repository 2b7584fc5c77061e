/**
 * Tracks which configuration this worker currently rejects as invalid. The result appears in its status and
 * metrics, and is reported to controllers.
 */
import type { ConfigurationKind } from '../../../core/protocol/model/configuration-kind.js';

export interface ConfigurationRejection {
  kind: ConfigurationKind;
  /**
   * Why the configuration was rejected. The text may quote the configuration, so only clients with the `view`
   * permission see it.
   */
  reason: string;
}

export class ConfigRejectionTracker {
  private readonly sources = new Map<ConfigurationKind, () => string>();

  /**
   * Starts tracking one kind of configuration. `reason` must return why it is currently rejected, or '' if it
   * is valid.
   */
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
