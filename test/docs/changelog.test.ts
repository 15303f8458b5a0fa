import { readFileSync } from 'node:fs';
import { join } from 'node:path';

const changelog = readFileSync(join(__dirname, '../../CHANGELOG.md'), 'utf8');

test('each released version has a date', () => {
  const headings = changelog.match(/^## (?!Unreleased$).*/gm) ?? [];
  expect(headings.length).toBeGreaterThanOrEqual(5);
  expect(headings.filter((heading) => !/^## \d+\.\d+\.\d+ - \d{4}-\d\d-\d\d$/.test(heading))).toEqual([]);
});

test('the breaking changes of a version come first', () => {
  const versions = changelog.split(/^## /m).map((version) => version.match(/^### .*/gm) ?? []);
  expect(versions.flatMap((headings) => headings.slice(1))).not.toContain('### Breaking changes');
});
