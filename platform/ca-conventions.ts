/** Names in Kubernetes objects on which the operator and the kubectl plugin must agree. */

/** The field of a ConfigMap or Secret that contains the CA certificates which clients should trust. */
export const caBundleField = 'ca.crt';

/**
 * Annotation on a KvorumAccess that requests a copy of the CA certificates. Its value is an existing
 * ConfigMap, as `NAMESPACE/NAME`.
 */
export const caCopyAnnotation = 'kvorum.dev/ca-config-map';
