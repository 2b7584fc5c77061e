// Jest transformer: compiles TypeScript and ES modules to CommonJS with esbuild.
//
// In a TypeScript file, `import.meta` refers to the file's location under dist/, as it does in production.
// Worker threads and child processes that are located relative to it therefore run the transpiled code.
const { createHash } = require('node:crypto');
const { readFileSync } = require('node:fs');
const path = require('node:path');
const { pathToFileURL } = require('node:url');
const { transformSync, version } = require('esbuild');

const transformerSource = readFileSync(__filename);

exports.getCacheKey = (source, file, { instrument }) =>
  createHash('sha1')
    .update(transformerSource)
    .update(`${version} ${instrument} ${file}\n${source}`)
    .digest('hex');

exports.process = (source, file, { config }) => {
  const isTypeScript = /\.tsx?$/.test(file);
  const location = isTypeScript
    ? path.join(config.rootDir, 'dist', path.relative(config.rootDir, file)).replace(/\.tsx?$/, '.js')
    : file;
  return transformSync(source, {
    sourcefile: file,
    loader: isTypeScript ? path.extname(file).slice(1) : 'js',
    format: 'cjs',
    target: 'node26',
    jsx: 'automatic',
    jsxImportSource: 'preact',
    sourcemap: true,
    banner: '"use strict";',
    supported: { 'dynamic-import': false },
    define: {
      'import.meta.url': JSON.stringify(pathToFileURL(location).href),
      'import.meta.filename': JSON.stringify(location),
      'import.meta.dirname': JSON.stringify(path.dirname(location)),
    },
  });
};
