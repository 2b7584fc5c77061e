/** The user's connection and permissions. The token is kept in memory only, and is lost with the page. */
import { computed, signal } from '@preact/signals';
import {
  bytes,
  connect,
  KvorumError,
  whoami,
  type Collection,
  type Identity,
} from '../../client/src/index.js';

const linksRetryMs = 2_000;
const token = signal('');
/** The signed-in user and their access rules; null until the cluster has accepted the token. */
export const signedInIdentity = signal<Identity | null>(null);
/** The reason for showing the token form; null if it is hidden. */
export const signInReason = signal<string | null>(null);
/** The error that prevents showing any data; '' if there is none. */
export const sessionError = signal('');
/** The URL of the status page; null if it is unknown. */
export const statusPageUrl = signal<string | null>(null);

export const userAccessRules = computed(() => signedInIdentity.value?.rules ?? []);
export const hasToken = computed(() => token.value !== '');

// The address is relative, so that the page also works behind a proxy with a path prefix.
const connection = computed(() =>
  connect(new URL('..', location.href).href, { token: token.value }).collection('', bytes),
);

/** Returns a client for the worker that served this page, with the current token. */
export function getSessionClient(): Collection<Uint8Array> {
  return connection.peek();
}

/**
 * Returns the message of a client error, and shows the token form if the token was rejected.
 *
 * @throws Any other error.
 */
export function reportClientError(error: unknown): string {
  if (!(error instanceof KvorumError)) throw error;
  if (error.code === 'unauthenticated') {
    signedInIdentity.value = null;
    signInReason.value = hasToken.peek()
      ? 'The token is invalid or has expired.'
      : 'Authentication required.';
  }
  return error.message;
}

/** Signs in with a token, or anonymously with ''. */
export async function signIn(given: string): Promise<void> {
  token.value = given;
  sessionError.value = '';
  try {
    signedInIdentity.value = await whoami(getSessionClient());
    signInReason.value = null;
  } catch (error) {
    const message = reportClientError(error);
    if ((error as KvorumError).code !== 'unauthenticated') sessionError.value = message;
  }
}

/** Repeats the sign-in after a failure. */
export function retrySignIn(): Promise<void> {
  return signIn(token.peek());
}

export async function discoverStatusPageUrl(): Promise<void> {
  try {
    const response = await fetch('links.json');
    if (response.ok) statusPageUrl.value = ((await response.json()) as { livePage: string | null }).livePage;
  } catch {
    setTimeout(() => void discoverStatusPageUrl(), linksRetryMs);
  }
}
