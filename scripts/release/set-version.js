/** Writes a new version into the files that name it. */
const { readFileSync, writeFileSync } = require('node:fs');
const path = require('node:path');
const { ROOT } = require('../prepare');

const read = (file) => readFileSync(path.join(ROOT, file), 'utf8');
const readVersion = () => JSON.parse(read('package.json')).version;

/** Throws unless `version` is later than the current one. */
function checkVersion(version) {
  const current = readVersion();
  const isValid = /^(0|[1-9]\d*)\.(0|[1-9]\d*)\.(0|[1-9]\d*)$/.test(version);
  if (isValid && version.localeCompare(current, 'en', { numeric: true }) > 0) return;
  throw new Error(
    `Expected a version MAJOR.MINOR.PATCH after ${current}, got ${version || 'nothing'}. Run npm run release -- VERSION.`,
  );
}

/** Returns the changed files. If a file lacks an expected text, it throws and changes none. */
function setVersion(version) {
  const texts = new Map();
  for (const { file, from, to, isOptional } of listEdits(version)) {
    const text = texts.get(file) ?? read(file);
    const edited = text.replace(from, to);
    if (edited !== text) texts.set(file, edited);
    else if (!isOptional)
      throw new Error(`Expected ${from} in ${file}, but found none. Nothing was changed.`);
  }
  for (const [file, text] of texts) writeFileSync(path.join(ROOT, file), text);
  return [...texts.keys()];
}

/** The edit of the patches is optional, because a release may have none. */
function listEdits(version) {
  const today = new Date().toISOString().slice(0, 10);
  const ownVersion = { from: /("name": "cadre",\s+"version": )"[^"]+"/g, to: `$1"${version}"` };
  const packedFile = { from: /cadre-\d+\.\d+\.\d+\.tgz/g, to: `cadre-${version}.tgz` };
  const patches = 'src/workflows/patches.ts';
  return [
    { file: 'package.json', ...ownVersion },
    { file: 'package-lock.json', ...ownVersion },
    { file: 'README.md', ...packedFile },
    { file: 'docs/getting-started.md', ...packedFile },
    { file: 'CHANGELOG.md', from: /^## Unreleased$/m, to: `## ${version} - ${today}` },
    {
      file: 'src/core/team/generation.ts',
      from: /(?<=GENERATION = )\d+/,
      to: (generation) => String(Number(generation) + 1),
    },
    { file: patches, from: /: 'unreleased',/g, to: `: '${version}',`, isOptional: true },
  ];
}

module.exports = { checkVersion, setVersion };
