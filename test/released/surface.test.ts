// Checks that the programs and type comparisons cover all exports of each release.
import { existsSync, readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import first from './0.1.0/exports.json';
import eighth from './5615c2b3/exports.json';
import fourth from './9ef85176/exports.json';
import third from './abab908d/exports.json';
import fifth from './b730a9a5/exports.json';
import seventh from './bc352c14/exports.json';
import sixth from './d0d9f378/exports.json';
import second from './f890a82/exports.json';

const RELEASES = {
  '0.1.0': first,
  f890a82: second,
  abab908d: third,
  '9ef85176': fourth,
  b730a9a5: fifth,
  d0d9f378: sixth,
  bc352c14: seventh,
  '5615c2b3': eighth,
};

const programs = Object.keys(RELEASES)
  .flatMap((release) => [release, `${release}/team`])
  .filter((folder) => existsSync(join(__dirname, folder)))
  .flatMap((folder) =>
    readdirSync(join(__dirname, folder))
      .filter((name) => /\.m?[jt]s$/.test(name) && !name.endsWith('.d.ts'))
      .map((name) => readFileSync(join(__dirname, folder, name), 'utf8')),
  );

/** Returns the imported names. The compiler refuses unused imports. */
function importedFrom(entry: string): Set<string> {
  const names = new Set<string>();
  for (const text of programs) {
    for (const [, list = '', from] of text.matchAll(
      /(?:import|const) \{([^}]*)\} (?:from |= require\()'([^']+)'/g,
    )) {
      if (from !== entry) continue;
      for (const name of list.split(',')) names.add(name.trim().replace(/^type | as .*/g, ''));
    }
    if (text.includes(`export * from '${entry}'`)) names.add('*');
  }
  return names;
}

describe.each(Object.entries(RELEASES))('%s', (release, exported) => {
  const types = readFileSync(join(__dirname, release, 'types.ts'), 'utf8');

  test.each(Object.entries(exported))('%s: each value is used, and each type compared', (entry, of) => {
    const imported = importedFrom(entry);
    const unused = imported.has('*') ? [] : of.values.filter((name) => !imported.has(name));
    const name = entry.split('/')[1] ?? 'cadre';
    const all = [...of.values, ...of.types];
    const missing = all.filter((one) => !new RegExp(`released\\.${name}\\.${one}\\b`).test(types));
    expect({ unused, missing }).toEqual({ unused: [], missing: [] });
  });
});
