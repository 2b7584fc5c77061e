// Jest resolver: maps a relative `./x.js` import in a TypeScript file to its source, `./x.ts` or `./x.tsx`.
module.exports = (request, options) => {
  const isSourceImport = /^\.\.?\/.*\.js$/.test(request) && !options.basedir.includes('node_modules');
  return options.defaultResolver(isSourceImport ? request.slice(0, -'.js'.length) : request, options);
};
