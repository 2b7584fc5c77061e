/**
 * Removes the connection variables of the client commands from this process's environment. The programs that
 * start a local cluster do not read them, and would report them as unknown settings.
 */
export function clearConnectionVariables(): void {
  delete process.env.KVORUM_URL;
  delete process.env.KVORUM_TOKEN;
  delete process.env.KVORUM_TOKEN_FILE;
  delete process.env.KVORUM_CA;
}
