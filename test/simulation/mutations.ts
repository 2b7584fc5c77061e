/**
 * Lists the mutations: each safety rule is disabled at each of its enforcement sites, and a rule with several
 * sites is also disabled at all of them together.
 */
import { disableRule, safetyRules, type SafetyRuleName } from '../../core/safety-rules.js';
import { clientMutations, isClientMutation, mutateClient } from './applications/client-mutations.js';
import { isCalledFrom, findSites, type MutationSite } from './mutation-sites.js';
import { faultProfileFor } from './fault-profiles.js';
import type { FaultProfile, MutationName } from './fault-profile-builders.js';

export interface Mutation {
  rule: MutationName;
  /** The site at which the rule is disabled; null for all sites. */
  site: MutationSite | null;
}

/** The call sites, cached because finding them reads every compiled file. */
let cachedSites: MutationSite[] | undefined;

export function findMutations(): Mutation[] {
  const sites = (cachedSites ??= findSites());
  const inServer = (Object.keys(safetyRules) as SafetyRuleName[]).flatMap((rule): Mutation[] => {
    const own = sites.filter((site) => site.rule === rule).map((site) => ({ rule, site }));
    return own.length === 1 ? own : [{ rule, site: null }, ...own];
  });
  return [...inServer, ...clientMutations.map((rule) => ({ rule, site: null }))];
}

export function mutationName({ rule, site }: Mutation): string {
  return `${rule} ${site === null ? 'everywhere' : `in ${site.name}`}`;
}

export function applyMutation({ rule, site }: Mutation): void {
  if (isClientMutation(rule)) mutateClient(rule);
  else if (site === null) disableRule(rule);
  else disableRule(rule, isCalledFrom(site));
}

/**
 * Returns the fault profile of a mutation. Sites in `node/storage/` require the production storage engine.
 */
export function faultProfileOf({ rule, site }: Mutation): FaultProfile {
  const faultProfile = faultProfileFor(rule);
  if (site?.name.startsWith('node/storage/') !== true) return faultProfile;
  return (profile, random) => {
    faultProfile(profile, random);
    profile.storage = 'shipping';
  };
}
