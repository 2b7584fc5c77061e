/**
 * Preload module that shifts `Date.now()`, the wall clock of all Kvorum processes, by the `offsetMs`
 * parameter of its URL. See `clockAt` in `release-fixtures.ts`.
 */
const offsetMs = Number(new URL(import.meta.url).searchParams.get('offsetMs'));
const realNow = Date.now;
Date.now = () => realNow() + offsetMs;
