// Each release's types.ts checks that options are still accepted, and results still readable. This test checks the
// opposite uses of the same types: programs also read options, and implement contexts.
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { TemporaryFolder } from '../../support/temporary-folder';

const RELEASED = join(__dirname, '..');
const COMPILER = join(RELEASED, '../../node_modules/typescript/bin/tsc');
/** Version 0.3.0 has widened types of these releases, and its own programs need the wider ones. */
const EARLIER = ['0.1.0', 'f890a82', 'abab908d', '9ef85176'];

const folder = TemporaryFolder.ofEachTest();
beforeEach(() => folder.install('@types'));

/** Returns the widened fields of all types that the release's types.ts compares, and other errors of the compiler. */
function listWidened(release: string): string[] {
  const source = readFileSync(join(RELEASED, release, 'types.ts'), 'utf8');
  const types = new Set(source.match(/(?<=(?<!typeof )released\.)\w+\.\w+\b(?:<(?:any|, )+>)?(?!<)/g));
  expect(types.size).toBeGreaterThan(100);
  const lines = [
    ...(source.match(/^import type \* as \w+ from 'cadre.*/gm) ?? []),
    `import type * as released from ${JSON.stringify(join(RELEASED, release, 'declarations'))};`,
    `import type { Widened } from ${JSON.stringify(join(__dirname, 'widened'))};`,
    'declare function check<Names>(fields: { [Name in Names & string]: true }): void;',
    ...[...types].map((type) => `check<Widened<released.${type}, ${type}>>({}); // ${type}`),
  ];
  const options = '--strict --noEmit --skipLibCheck --module nodenext --types node'.split(' ');
  const program = folder.write('program.ts', lines.join('\n'));
  const { stdout, stderr, signal } = spawnSync(process.execPath, [COMPILER, ...options, program], {
    cwd: folder.path,
    encoding: 'utf8',
  });
  expect({ stderr, signal }).toEqual({ stderr: '', signal: null });
  return (stdout.match(/^\S.*/gm) ?? []).flatMap((error) => {
    const line = lines[Number(/\((\d+),/.exec(error)?.[1]) - 1] ?? '';
    const type = /\/\/ \w+\.(\w+)/.exec(line)?.[1];
    return error.match(/\w+(?=: true)/g)?.map((field) => `${type}.${field}`) ?? [`${type}: ${error}`];
  });
}

test('the comparison finds the types that 0.3.0 has widened', () => {
  expect(listWidened('9ef85176').sort()).toEqual([
    'AgentContext.stream',
    'ChatAccess.undo',
    'ChatHandlerOptions.authorize',
    'ModelAgentDefinition.tools',
    'PromptContext.stream',
    'ThreadSendOptions.undo',
    'ToolContext.stream',
  ]);
});

test('no type of 0.3.0 or a later release is widened', () => {
  const releases = readdirSync(RELEASED).filter(
    (name) => !EARLIER.includes(name) && existsSync(join(RELEASED, name, 'types.ts')),
  );
  expect(releases.flatMap(listWidened)).toEqual([]);
});
