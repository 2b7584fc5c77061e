// Opens many TLS connections at the same time: `node connection-burst.mjs HOST PORT COUNT CA`. Retries failed
// connections and exits once all are established. It runs as a separate process, so that it does not block
// the test.
import { readFileSync } from 'node:fs';
import { connect, createSecureContext } from 'node:tls';

const [host, port, count, ca] = process.argv.slice(2);
const secureContext = createSecureContext({ ca: readFileSync(ca) });
let connected = 0;

function open() {
  const socket = connect({ port: Number(port), host, secureContext });
  socket.once('error', () => setTimeout(open, 100));
  socket.once('secureConnect', () => {
    connected += 1;
    if (connected === Number(count)) process.exit(0);
  });
}

for (let client = 0; client < Number(count); client += 1) open();
