/** Runs the S3 test server in the namespace of the trial. It stores its objects in memory. */
import { readFile } from 'node:fs/promises';
import type { Trial } from './trial.js';

const name = 's3';
const port = 9_000;

export interface S3Pod {
  endpoint: string;
  /** Credentials, in the form of a Secret's data. */
  credentials: Record<string, string>;
}

/** Replaces any server of an earlier run, and resolves when the new one accepts connections. */
export async function deployS3({ kubernetes, installation }: Trial): Promise<S3Pod> {
  const server = await readFile(new URL('../support/s3-server.js', import.meta.url), 'utf8');
  const credentials = { AWS_ACCESS_KEY_ID: 'procedures', AWS_SECRET_ACCESS_KEY: 'unchecked' };
  const start = `(await S3Server.start(${port}, '0.0.0.0')).accessKey = '${credentials.AWS_ACCESS_KEY_ID}';`;
  const container = {
    ...{ name, image: installation.image, imagePullPolicy: 'IfNotPresent' },
    command: ['node', '/server/main.mjs'],
    readinessProbe: { tcpSocket: { port }, periodSeconds: 2, failureThreshold: 30 },
    volumeMounts: [{ name, mountPath: '/server' }],
    securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
  };
  const pod = {
    terminationGracePeriodSeconds: 1,
    securityContext: { runAsNonRoot: true, runAsUser: 1000, seccompProfile: { type: 'RuntimeDefault' } },
    containers: [container],
    volumes: [{ name, configMap: { name } }],
  };
  const metadata = { name, labels: { app: name } };
  const items = [
    { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { 'main.mjs': `${server}\n${start}\n` } },
    { apiVersion: 'v1', kind: 'Pod', metadata, spec: pod },
    { apiVersion: 'v1', kind: 'Service', metadata, spec: { selector: metadata.labels, ports: [{ port }] } },
  ];
  await kubernetes.kubectl(['delete', 'pod', name, '--ignore-not-found']);
  const input = JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
  await kubernetes.kubectl(['apply', '--filename=-'], { input });
  await kubernetes.kubectl(['wait', `pod/${name}`, '--for=condition=Ready', '--timeout=100s']);
  const { spec } = await kubernetes.get<{ spec: { clusterIP: string } }>('service', name);
  return { endpoint: `http://${spec.clusterIP}:${port}`, credentials };
}
