/**
 * Names of release 0.2.0 that several compatibility tests use. They are not imported from the product code,
 * so that the tests fail if it changes them.
 */

/** The previous name of the field `clients.allowUnauthenticatedLoopback`. */
export const previousLoopbackField = 'localDoor';

/** The previous name of `KVORUM_ALLOW_UNAUTHENTICATED_LOOPBACK`. */
export const previousLoopbackVariable = 'KVORUM_LOCAL_DOOR';
