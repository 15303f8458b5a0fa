// Code of an emulated function. Later changes to the project do not affect it.
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { isProjectFile } from '../../../../src/features/dev-server/cli/imported-files';
import { writeCode } from '../../../../src/features/lambda/cli/write-code';
import { LOCAL_FUNCTIONS } from '../../../../src/core/naming/names';
import { ROOT } from '../../../support/cli';
import { TemporaryFolder } from '../../../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();

const CONFIG = `
import { defineAgent, defineTeam } from ${JSON.stringify(join(ROOT, 'dist'))};
import { z } from ${JSON.stringify(join(ROOT, 'node_modules', 'zod'))};
import { Name } from './name';
const description = await Promise.resolve(__dirname + ' ' + Name.first);
if (process.env.PRINT) process.stdout.write(description);
const clerk = defineAgent({ name: 'clerk', description, input: z.unknown(), output: z.unknown(), act: () => 1 });
export default defineTeam({ cadre: 'shop', agents: [clerk] });
`;

test('a TypeScript configuration is stored as it was, with the files that it imports', async () => {
  const config = folder.write('project/cadre.config.ts', CONFIG);
  folder.write('project/name.ts', `export enum Name { first = 'anna' }`);
  const [first = '', same = '', second = ''] = ['first', 'same', 'second'].map((name) =>
    join(folder.path, name),
  );
  const code = await writeCode({ config }, first);
  expect(code).toMatchObject({ cadre: 'shop', project: join(folder.path, 'project') });
  expect(await writeCode({ config }, same)).toEqual(code);
  folder.write('project/name.ts', `export enum Name { first = 'berta' }`);
  expect((await writeCode({ config, cadre: 'other' }, second)).cadre).toBe('other');
  const [before, after] = [first, second].map(descriptionIn);
  expect([before, after]).toEqual(['anna', 'berta'].map((name) => `${code.project} ${name}`));
}, 300_000);

function descriptionIn(kept: string): string {
  const env = { ...process.env, PRINT: '1', [LOCAL_FUNCTIONS]: '1' };
  return execFileSync(process.execPath, [join(kept, 'index.js')], { env, encoding: 'utf8' });
}

test('an error names the file and the line', async () => {
  const config = folder.write('cadre.config.ts', 'export default {\n  cadre: ;\n};');
  const error = writeCode({ config }, join(folder.path, 'code'));
  await expect(error).rejects.toMatchObject({ type: 'ConfigInvalid' });
  await expect(error).rejects.toThrow('cadre.config.ts:2:');
});

test('the configuration and the workflow module are reported before they are bundled', async () => {
  const workflows = folder.write('shared/workflows.ts', 'export {');
  const config = folder.write('team/cadre.config.ts', `export default { workflows: '../shared/workflows' };`);
  const written = writeCode({ config }, join(folder.path, 'code'), ({ modules: files }) => {
    throw new Error(`watch ${files.filter(isProjectFile).join()}`);
  });
  await expect(written).rejects.toThrow(`watch ${config},${workflows}`);
});
