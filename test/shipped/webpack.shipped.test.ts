import { Cli } from '../support/cli';
import { TemporaryFolder } from '../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();

test('the client loads from a production bundle of webpack', async () => {
  folder.install('webpack');
  folder.write('route.js', "console.log(typeof require('cadre/client').CadreClient.connect);");
  const options = {
    mode: 'production',
    target: 'node',
    entry: './route.js',
    optimization: { minimize: false },
  };
  const script = `require('webpack')(${JSON.stringify(options)}, (error, stats) => {
    console.error(error ?? stats.toString('errors-only'));
    require('./dist/main.js');
  });`;
  expect(
    await new Cli(folder, {}).spawn(process.execPath, [folder.write('build.js', script)]).ended,
  ).toMatchObject({
    stdout: 'function\n',
    stderr: '\n',
  });
}, 180_000);
