// Checks the operating system and the Node.js version before an entry script changes anything.

/** Throws an error with remediation advice if the scripts cannot run on this host. */
export function requireSupportedPlatform() {
  if (process.platform === 'win32') {
    throw new Error(
      'native Windows is not supported. Clone the repository and run this command in WSL 2: ' +
        'https://learn.microsoft.com/windows/wsl/install',
    );
  }
  if (Number.parseInt(process.versions.node, 10) < 26)
    throw new Error(`Node.js 26 or later is required, but this is ${process.versions.node}`);
}
