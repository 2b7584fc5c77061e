/** Removes credentials from the Kubernetes objects and logs in a report. */

const placeholder = '[redacted]';
/** Matches the names of fields, annotations and variables that may contain a credential. */
const sensitiveName =
  /token|secret|passw|credential|identity$|auth.?header|headers|(access|api|private|cluster).?key/i;
/** Matches sensitive names whose value only refers to a credential, or is not one. */
const referenceName = /(name|file|path|dir|directory|holderIdentity)$/i;
/** Fields that only repeat other fields, or that describe their owners. */
const omittedFields = new Set(['managedFields', 'kubectl.kubernetes.io/last-applied-configuration']);
/** A shorter value is not searched for in other texts, where it would match by chance. */
const minSearchedLength = 8;
const credentialFormats = [
  /-----BEGIN [A-Z ]*PRIVATE KEY-----[^]*?(-----END [A-Z ]*PRIVATE KEY-----|$)/g,
  /AGE-SECRET-KEY-[A-Z0-9-]+/g,
  // JSON Web Tokens.
  /\beyJ[\w-]+\.[\w-]+\.[\w-]*/g,
  /(?<=\bBearer )[\w.~+/=-]{16,}/g,
  // The user name and password in a URL.
  /(?<=:\/\/)[^\s/@"]+(?=@)/g,
  /(?<=X-Amz-(Credential|Signature|Security-Token)=)[^\s&"]+/g,
];

/**
 * Returns a copy of a JSON value without credentials. It removes the values of sensitive fields, the values of
 * all environment variables except Kvorum's own settings, and strings in well-known credential formats. The
 * value of a sensitive field or variable is also removed from all other strings, such as logs.
 */
export function redact(value: unknown): unknown {
  const secrets = new Set<string>();
  const withoutFields = JSON.stringify(
    value,
    function (this: Record<string, unknown>, field, content: unknown) {
      if (omittedFields.has(field)) return undefined;
      if (typeof content !== 'string') return content;
      const variable = field === 'value' && typeof this.name === 'string' ? this.name : null;
      const name = variable ?? field;
      const isSensitive = sensitiveName.test(name) && !referenceName.test(name);
      if (isSensitive && content.length >= minSearchedLength) secrets.add(content);
      return isSensitive || variable?.startsWith('KVORUM_') === false ? placeholder : content;
    },
  );
  return JSON.parse(withoutFields, (_field, content: unknown) => {
    if (typeof content !== 'string') return content;
    const patterns = [...secrets, ...credentialFormats];
    return patterns.reduce<string>((text, pattern) => text.replaceAll(pattern, placeholder), content);
  });
}
