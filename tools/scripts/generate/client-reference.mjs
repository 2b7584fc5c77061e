// Generates docs/reference/typescript-client.md from the client's exported declarations and docstrings.
import path from 'node:path';
import ts from 'typescript';
import { pageWithSections } from './page-sections.mjs';
import { code, table } from './schema-tables.mjs';

const fenced = (text) => `\`\`\`ts\n${text}\n\`\`\``;
const oneLine = (text) => text.replaceAll(/\s*\n\s*/g, ' ');

/** Returns the file name and text of the client reference. */
export function clientReference(root) {
  const entries = ['index', 'testing', 'express-session', 'keyv'].map((name) =>
    path.join(root, `client/src/${name}.ts`),
  );
  const program = ts.createProgram(entries, { module: ts.ModuleKind.NodeNext, noLib: true, types: [] });
  const checker = program.getTypeChecker();
  const [main, testing, ...integrations] = entries.map((file) =>
    checker
      .getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file)))
      .map((symbol) => (symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol))
      .sort((a, b) => a.name.localeCompare(b.name, 'en'))
      .flatMap((symbol) => symbol.declarations),
  );
  const groups = {
    Functions: main.filter(ts.isFunctionDeclaration),
    Codecs: main.filter(ts.isVariableDeclaration),
    Errors: main.filter(ts.isClassDeclaration),
    Types: main.filter((node) => ts.isInterfaceDeclaration(node) || ts.isTypeAliasDeclaration(node)),
    Testing: testing,
    Integrations: integrations.flat(),
  };
  const exports = Object.entries(groups).flatMap(([heading, nodes]) => [
    `## ${heading}`,
    ...nodes.flatMap((node) => section(checker, node, `### ${node.name.text}`)),
  ]);
  return pageWithSections(root, 'docs/reference/typescript-client.md', { exports: exports.join('\n\n') });
}

/** Returns the paragraphs that describe a declaration, followed by those of its methods. */
function section(checker, node, heading) {
  const members = (node.members ?? []).filter(
    (member) => member.name && !(ts.getCombinedModifierFlags(member) & ts.ModifierFlags.Private),
  );
  const methods = members.filter(ts.isFunctionLike);
  const properties = members
    .filter((member) => !methods.includes(member) && member.type)
    .map((member) => propertyRow(checker, member));
  const { summary, tags } = documentation(node);
  const notes = tags.filter(({ name }) => name !== 'example').map((tag) => `- ${tagText(tag)}`);
  return [
    heading,
    fenced(signature(checker, node)),
    summary,
    notes.join('\n'),
    properties.length > 0 && table(['Property', 'Type', 'Description'], properties),
    ...tags.filter(({ name }) => name === 'example').map(({ text }) => `Example:\n\n${fenced(text)}`),
    ...methods.flatMap((method) =>
      section(checker, method, `#### ${node.name.text}.${method.name.getText()}`),
    ),
  ].filter(Boolean);
}

/** Returns the source of a declaration without its body, members and parameter defaults. */
function signature(checker, node) {
  const list = (nodes) => nodes.map((one) => oneLine(one.getText())).join(', ');
  const name = node.name.getText() + (node.typeParameters ? `<${list(node.typeParameters)}>` : '');
  const type = node.type ? `: ${oneLine(node.type.getText())}` : '';
  if (ts.isTypeAliasDeclaration(node)) return node.getText().replace(/^export /, '');
  if (node.members) {
    const heritage = node.heritageClauses ? ` ${list(node.heritageClauses)}` : '';
    return `${ts.isClassDeclaration(node) ? 'class' : 'interface'} ${name}${heritage}`;
  }
  if (!node.parameters) return `const ${name}${type}`;
  const parameters = node.parameters.map((parameter) => {
    const label = ts.isIdentifier(parameter.name) ? parameter.name.text : 'options';
    const optional = checker.isOptionalParameter(parameter) ? '?' : '';
    const inferred = ts.isNumericLiteral(parameter.initializer ?? parameter) ? 'number' : 'string';
    return `${label}${optional}: ${oneLine(parameter.type?.getText() ?? inferred)}`;
  });
  const line = `${name}(${parameters.join(', ')})${type}`;
  return line.length <= 100 ? line : `${name}(\n${parameters.map((one) => `  ${one},\n`).join('')})${type}`;
}

function propertyRow(checker, member) {
  const { summary, tags } = documentation(member);
  const type = oneLine(member.type.getText()).replace(/ \| undefined$/, '');
  const isOptional = checker.getSymbolAtLocation(member.name).flags & ts.SymbolFlags.Optional;
  const name = member.name.getText() + (isOptional ? '?' : '');
  return [code(name), code(type), oneLine([summary, ...tags.map(tagText)].join(' ')).trim()];
}

/** Splits a docstring into its summary and block tags. Links become inline code. */
function documentation(node) {
  const comment = ts.getJSDocCommentsAndTags(node).find(ts.isJSDoc)?.getText() ?? '';
  const [summary, ...blocks] = comment
    .replaceAll(/^\/\*\* ?| *\*\/$|^ *\* ?/gm, '')
    .replaceAll(/\{@link\s+([^}]+)\}/g, '`$1`')
    .split(/^@/m);
  const tags = blocks.map((block) => ({
    name: /^\w+/.exec(block)[0],
    text: block.replace(/^\w+/, '').trim(),
  }));
  return { summary: summary.trim(), tags };
}

function tagText({ name, text }) {
  const line = oneLine(text);
  if (name === 'param' || name === 'typeParam') return line.replace(/^(\S+) - /, '`$1`: ');
  return `${name === 'defaultValue' ? 'Default' : name[0].toUpperCase() + name.slice(1)}: ${line}`;
}
