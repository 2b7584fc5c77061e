/** The host names of a cluster's serving certificate, and the cert-manager Certificate that requests it. */
import { isIP } from 'node:net';
import { metadataOwnedByCluster, type KvorumCluster } from './cluster-spec.js';
import { clusterObjectNames } from './object-names.js';

/**
 * Returns the certificate's host names. The first is its primary name; `localhost` is for port forwarding.
 */
export function certificateHosts({ name, namespace, spec }: KvorumCluster): string[] {
  const { workers } = clusterObjectNames(name);
  const endings = [namespace, `${namespace}.svc`, `${namespace}.svc.${spec.clusterDomain}`];
  return [
    ...endings.map((ending) => `${name}.${ending}`),
    name,
    ...endings.map((ending) => `*.${workers}.${ending}`),
    ...['localhost', '127.0.0.1', '::1'],
    ...spec.certificateNames,
  ];
}

/** Returns the cert-manager Certificate object. cert-manager renews the certificate automatically. */
export function certificateRequest(cluster: KvorumCluster): object {
  const { name, spec } = cluster;
  const { tls } = clusterObjectNames(name);
  const hosts = certificateHosts(cluster);
  return {
    apiVersion: 'cert-manager.io/v1',
    kind: 'Certificate',
    metadata: metadataOwnedByCluster(cluster, tls),
    spec: {
      secretName: tls,
      issuerRef: spec.issuer,
      dnsNames: hosts.filter((host) => isIP(host) === 0),
      ipAddresses: hosts.filter((host) => isIP(host) !== 0),
      usages: ['digital signature', 'server auth'],
      privateKey: { algorithm: 'ECDSA', size: 256, rotationPolicy: 'Always' },
    },
  };
}
