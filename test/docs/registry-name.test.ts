// The name `cadre` in the npm registry does not belong to this project.
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../support/cli';
import { INSTALLED, PAGES } from './pages';

const INSTALLS =
  /\b(npx|bunx|(npm|pnpm|yarn) (exec|dlx|install|i|add))(\s+(?!--no-install)-[\w-]*)*\s+cadre(?![\w./-])/;

test.each(['npx cadre run', 'npx -y cadre@latest', 'npm i -D cadre', 'pnpm dlx cadre'])(
  'the check finds `%s`',
  (command) => expect(command).toMatch(INSTALLS),
);

test('no printed or documented command installs `cadre` from the registry', () => {
  const sources = ['src', 'scripts', 'examples'].flatMap((folder) =>
    readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' })
      .filter((name) => /(\.(tsx?|m?js|json|ya?ml)|Dockerfile)$/.test(name) && !INSTALLED.test(name))
      .map((name) => join(folder, name)),
  );
  const unsafe = [...PAGES, ...sources].filter((file) =>
    INSTALLS.test(readFileSync(join(ROOT, file), 'utf8')),
  );
  // Write `npx --no-install cadre`.
  expect(unsafe).toEqual([]);
});
