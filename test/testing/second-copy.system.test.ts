import { Cli } from '../support/cli';
import { TemporaryFolder } from '../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();

test('a test in Node does not run a second copy of a module that it has imported', async () => {
  folder.install('zod');
  folder.write('package.json', '{ "type": "module" }');
  folder.write('bank.ts', `export const bank = { charge: (): string => 'real' };`);
  folder.write(
    'cadre.config.ts',
    `import { defineTask } from 'cadre';
    import { z } from 'zod';
    import { bank } from './bank.ts';
    const pay = defineTask({ name: 'pay', description: 'Pays', input: z.null(), run: () => bank.charge() });
    export default { tasks: [pay] };`,
  );
  folder.write(
    'pay.mjs',
    `import { callTask } from 'cadre/testing';
    import { bank } from './bank.ts';
    bank.charge = () => 'fake';
    console.log(await callTask('pay', null).catch((error) => error.message));
    const { default: config } = await import('./cadre.config.ts');
    console.log(await callTask('pay', null, { config }));`,
  );
  const { stdout } = await new Cli(folder, {}).spawn(process.execPath, ['pay.mjs']).ended;
  expect(stdout).toMatch(/^The test imports bank\.ts, .* second copy.*\nfake\n$/);
});
