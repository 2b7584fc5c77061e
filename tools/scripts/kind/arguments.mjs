// Parses the command lines of the kind scripts.
import { parseArgs } from 'node:util';

/**
 * Returns the options, or null after printing `usage` for `--help`.
 *
 * @param defaults - The default of each option: false for a flag, or a number for a positive integer.
 * @throws Error if an argument is unknown or invalid.
 */
export function parseOptions(usage, defaults) {
  const types = Object.entries({ ...defaults, help: false }).map(([name, value]) => [
    name,
    { type: value === false ? 'boolean' : 'string' },
  ]);
  try {
    const { values } = parseArgs({ options: Object.fromEntries(types) });
    if (values.help) {
      console.log(usage);
      return null;
    }
    const given = Object.entries(values).map(([name, value]) => {
      if (value === true) return [name, value];
      if (!/^[1-9]\d{0,3}$/.test(value)) throw new Error(`--${name} must be an integer from 1 to 9999`);
      return [name, Number(value)];
    });
    return { ...defaults, ...Object.fromEntries(given) };
  } catch (error) {
    throw new Error(`${error.message}\n\n${usage}`, { cause: error });
  }
}
