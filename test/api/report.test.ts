import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { publicDeclarations } from '../../scripts/public-declarations';
import { TemporaryFolder } from '../support/temporary-folder';

/** Returns the report of a package with one entry point, `index.d.ts`. */
function reportOf(files: Record<string, string>): string {
  const folder = new TemporaryFolder();
  try {
    folder.write('package.json', JSON.stringify({ name: 'p', exports: { '.': { types: './index.d.ts' } } }));
    for (const [name, text] of Object.entries(files)) folder.write(name, text);
    return publicDeclarations(folder.path);
  } finally {
    folder.remove();
  }
}

test('report.txt has the public declarations of the built package', () => {
  const today = publicDeclarations(join(__dirname, '..', '..'));
  try {
    expect(today).toBe(readFileSync(join(__dirname, 'report.txt'), 'utf8'));
  } catch (error) {
    const advice = 'If you intend this change, run `npm run api-report` and commit test/api/report.txt.';
    throw new Error(`The public API differs from its report. ${advice}\n\n${(error as Error).message}`, {
      cause: error,
    });
  }
});

const FILES = {
  'index.d.ts': `export { open } from './open'; export type { Door as Gate } from './door';`,
  'open.d.ts': `
    import type { Door } from './door';
    import type { ZodType } from 'zod';
    interface Options { readonly schema: ZodType; readonly side: 'left' | 'right' }
    interface Value { readonly unused: true }
    /** Opens a door. */
    export declare function open<Value>(value: Value, options: Options): Door;`,
  'door.d.ts': `
    interface Options { readonly width: number }
    export declare class Door { private secret; constructor(options: Options); }`,
};

test('the report has the exports and the types that they use, without comments and private members', () => {
  expect(reportOf(FILES).split('\n').slice(2).join(' ').replace(/\s+/g, ' ').trim()).toBe(
    [
      '// Entry point p export type Gate = Door export open // Declarations',
      'class Door { constructor(options: Options_2); }',
      'interface Options { readonly schema: import("zod").ZodType; readonly side: "left" | "right"; }',
      'interface Options_2 { readonly width: number; }',
      'function open<Value>(value: Value, options: Options): Door;',
    ].join(' '),
  );
});

test('the report stays the same if declarations move to other files and are imported in other ways', () => {
  const moved = {
    'index.d.ts': `export type { Door as Gate } from './z'; export * from './a';`,
    'a.d.ts': `
      import type * as options from './options';
      export declare function open<Value>(value: Value, options: options.Options): import("./z").Door;`,
    'options.d.ts': `
      export interface Options { readonly schema: import("zod").ZodType; readonly side: "right" | "left" }`,
    'size.d.ts': 'export interface Options { readonly width: number }',
    'z.d.ts': `
      import type { Options as Size } from './size';
      export declare class Door { private other; constructor(options: Size); }`,
  };
  expect(reportOf(moved)).toBe(reportOf(FILES));
});

test('the report changes with a type that is used but not exported', () => {
  const changed = { ...FILES, 'door.d.ts': FILES['door.d.ts'].replace('width:', 'width?:') };
  expect(reportOf(changed)).toBe(reportOf(FILES).replace('width:', 'width?:'));
});
