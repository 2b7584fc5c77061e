/** Misbehaving HTTP servers, each with one kind of fault. */
import { createServer, type AddressInfo, type Socket } from 'node:net';

const head = 'HTTP/1.1 200 OK\r\nETag: "1-1"\r\nContent-Length: 5\r\n';

export const serverFaults = {
  'is silent': () => undefined,
  'closes the connection': (socket: Socket) => socket.destroy(),
  'stalls within the header': (socket: Socket) => socket.write('HTTP/1.1 200 OK\r\nETa'),
  'closes within the header': (socket: Socket) => socket.end('HTTP/1.1 200 OK\r\nETa'),
  'stalls within the body': (socket: Socket) => socket.write(`${head}\r\nhel`),
  'closes within the body': (socket: Socket) => socket.end(`${head}\r\nhel`),
  'uses another protocol': (socket: Socket) => socket.end('220 mail.example ESMTP\r\n'),
  'streams an endless body': (socket: Socket) => {
    socket.write('HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n');
    const timer = setInterval(() => socket.write('1\r\na\r\n'), 10);
    socket.on('close', () => clearInterval(timer));
  },
} satisfies Record<string, (socket: Socket) => unknown>;

export interface HostileServer {
  url: string;
  /** Returns the number of connections that have sent data. */
  requests: () => number;
  close: () => void;
}

export async function hostileServer(response: (socket: Socket) => unknown): Promise<HostileServer> {
  const sockets = new Set<Socket>();
  let requests = 0;
  const server = createServer((socket) => {
    sockets.add(socket);
    socket.on('error', () => undefined);
    socket.once('data', () => {
      requests += 1;
      response(socket);
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  return {
    url: `http://127.0.0.1:${port}`,
    requests: () => requests,
    close() {
      for (const socket of sockets) socket.destroy();
      server.close();
    },
  };
}
