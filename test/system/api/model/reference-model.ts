/** A reference model of the HTTP API, as specified in docs/api_spec.md. */
import { importOperation } from './import-operation.js';
import { keyOperations } from './key-operations.js';
import { countDefined, type Operation, type OperationName, type Outcome, type Request } from './messages.js';
import { queueOperations } from './queue-operations.js';
import { rangeOperations } from './range-operations.js';
import type { ReferenceStore } from './reference-store.js';

export const operations: Record<OperationName, Operation> = {
  ...keyOperations,
  ...queueOperations,
  ...rangeOperations,
  import: importOperation,
};

/** A value that no query parameter accepts. */
export const malformedValue = '\0';

/**
 * Applies a request to `store` and returns the expected outcome. A request that violates several rules may be
 * rejected for any of them; `actualStatus` selects one.
 */
export function predict(request: Request, store: ReferenceStore, actualStatus: number): Outcome {
  const { parameters, isConditional, validate, apply } = operations[request.operation];
  const isUnsupported = ([name, value]: [string, unknown]) =>
    !parameters.includes(name) || value === malformedValue;
  const statuses = [
    Object.entries(request.query).some(isUnsupported) && 400,
    isConditional !== true && countDefined(request.ifMatch, request.ifNoneMatch) > 0 && 400,
    ...(validate?.(request) ?? []),
  ].filter((status) => status !== false);
  const status = statuses.includes(actualStatus) ? actualStatus : statuses[0];
  return status === undefined ? apply(request, store) : { status };
}
