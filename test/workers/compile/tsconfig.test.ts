import { join } from 'node:path';
import { importedFiles } from '../../../src/features/dev-server/cli/imported-files';
import { readTsconfig } from '../../../src/workers/compile/tsconfig';
import { TemporaryFolder } from '../../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();
const write = (name: string, json: object): string => folder.write(name, JSON.stringify(json));
const read = (name: string) => readTsconfig(join(folder.path, name));

test('later bases override earlier ones, and may have comments and trailing commas', () => {
  write('node_modules/@shop/base/tsconfig.json', { compilerOptions: { target: 'es5', jsx: 'react' } });
  folder.write('base.json', '\ufeff{ /* " */ "compilerOptions": { "jsx": "//,}", // remark\n }, }');
  write('tsconfig.json', { extends: ['@shop/base', './base'] });
  expect(read('src/a.ts')).toEqual({ options: { target: 'es5', jsx: '//,}' }, isComplete: true });
});

test.each(['missing', './tsconfig.json'])('a file that extends %s keeps its own options', (base) => {
  write('tsconfig.json', { extends: base, compilerOptions: { jsx: 'react' } });
  expect(read('a.ts')).toEqual({ options: { jsx: 'react' }, isComplete: false });
});

test('a file gets the options of the referenced project that includes it', () => {
  write('tsconfig.json', {
    files: [],
    references: [{ path: './web.json' }, { path: './api' }, { path: '.' }],
  });
  write('web.json', {
    include: ['src/**/*.tsx'],
    exclude: ['src/mail'],
    compilerOptions: { jsx: 'preserve' },
  });
  write('api/tsconfig.json', { include: ['../src'], compilerOptions: { jsx: 'react' } });
  const modes = ['src/a.tsx', 'src/mail/a.tsx', 'a.tsx'].map((name) => read(name).options.jsx);
  expect(modes).toEqual(['preserve', 'react', undefined]);
});

test('cadre dev watches extended and referenced files', async () => {
  write('tsconfig.json', { extends: './base', references: [{ path: './app.json' }] });
  const names = ['base.json', 'app.json'];
  for (const name of names) write(name, {});
  const watched = [...(await importedFiles([folder.write('a.ts', '')]))];
  for (const name of names) expect(watched).toContainEqual(expect.stringContaining(name));
});
