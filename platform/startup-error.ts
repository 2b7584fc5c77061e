/**
 * A startup error that an administrator must fix. It is not a bug, so only its message is reported, without a
 * stack trace.
 */
export class StartupError extends Error {
  override readonly name = 'StartupError';
  /** Whether the problem may be transient, in which case a supervisor should retry. */
  readonly isTransient: boolean;

  constructor(message: string, options: ErrorOptions & { isTransient?: boolean } = {}) {
    super(message, options);
    this.isTransient = options.isTransient ?? false;
  }
}
