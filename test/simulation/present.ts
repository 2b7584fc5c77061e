/** Non-null assertion for lookups that can fail only through a bug in the simulator. */
export function present<T>(value: T | null | undefined): T {
  if (value === undefined || value === null) throw new Error('expected a value, but it is missing');
  return value;
}
