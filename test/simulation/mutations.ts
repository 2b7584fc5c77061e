/**
 * Lists the mutations: each safety rule is disabled at each of its enforcement sites, and a rule with several
 * sites is also disabled at all of them together.
 */
import { disableRule, safetyRules, type SafetyRuleName } from '../../core/safety-rules.js';
import { clientMutations, isClientMutation, mutateClient } from './applications/client-mutations.js';
import { asksAt, findPlaces, type Place } from './mutation-sites.js';
import { faultProfileFor } from './fault-profiles.js';
import type { FaultProfile, MutationName } from './fault-profile-builders.js';

export interface Mutation {
  rule: MutationName;
  /** The site at which the rule is disabled; null for all sites. */
  place: Place | null;
}

/** The call sites, cached because finding them reads every compiled file. */
let cachedPlaces: Place[] | undefined;

export function findMutations(): Mutation[] {
  const places = (cachedPlaces ??= findPlaces());
  const inServer = (Object.keys(safetyRules) as SafetyRuleName[]).flatMap((rule): Mutation[] => {
    const own = places.filter((place) => place.rule === rule).map((place) => ({ rule, place }));
    return own.length === 1 ? own : [{ rule, place: null }, ...own];
  });
  return [...inServer, ...clientMutations.map((rule) => ({ rule, place: null }))];
}

export function nameOf({ rule, place }: Mutation): string {
  return `${rule} ${place === null ? 'everywhere' : `in ${place.name}`}`;
}

export function applyMutation({ rule, place }: Mutation): void {
  if (isClientMutation(rule)) mutateClient(rule);
  else if (place === null) disableRule(rule);
  else disableRule(rule, asksAt(place));
}

/**
 * Returns the fault profile of a mutation. Sites in `node/storage/` require the production storage engine.
 */
export function faultProfileOf({ rule, place }: Mutation): FaultProfile {
  const faultProfile = faultProfileFor(rule);
  if (place?.name.startsWith('node/storage/') !== true) return faultProfile;
  return (profile, random) => {
    faultProfile(profile, random);
    profile.storage = 'shipping';
  };
}
