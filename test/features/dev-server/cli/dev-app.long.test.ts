// `cadre dev -- COMMAND` in an existing app.
import { chmodSync } from 'node:fs';
import { ScriptedModel } from '../../../../src/testing';
import { jsonLines, until } from '../../../support/cli';
import { CliStage } from '../../../support/cli-stage';

let cli: CliStage;
let model: ScriptedModel;

beforeAll(async () => {
  cli = await CliStage.start();
  model = await ScriptedModel.start(({ system }) => system);
  cli.folder.install('zod');
  cli.folder.write('package.json', '{ "dependencies": { "next": "16" } }');
  cli.folder.write(
    '.env.local',
    `CADRE_MODEL=openai/gpt-6-luna\nOPENAI_BASE_URL=${model.url}\nOPENAI_API_KEY=any`,
  );
  await cli.run(['init']);
});

afterAll(async () => {
  await cli.close();
  await model.close();
});

function installProgram(name: string, code: string): void {
  chmodSync(cli.folder.write(`node_modules/.bin/${name}`, `#!${process.execPath}\n${code}`), 0o755);
}

test('answers follow each save while the app keeps running, and Ctrl-C ends all its processes', async () => {
  const stubborn =
    "process.on('SIGTERM', () => {}); console.log('app started'); setTimeout(() => {}, 600000)";
  installProgram(
    'web',
    `require('child_process').spawn(process.execPath, ['-e', "${stubborn}"], { stdio: 'inherit', detached: true });`,
  );
  cli.folder.write('tsconfig.json', '{ "compilerOptions": { "paths": { "@/*": ["./*"] } } }');
  const dev = cli.start(['dev', '--', 'web']);
  await dev.says(/worker ready/);
  const thread = (await cli.client()).thread('edited', { agent: 'assistant' });
  const ask = async (): Promise<string> => JSON.stringify(await (await thread.send('Hello')).result());
  expect(await ask()).toContain('Answer briefly.');

  cli.folder.write(
    'cadre.config.ts',
    `import { defineTeam, modelAgent } from 'cadre';
    import { instructions } from '@/prompt';
    export default defineTeam({ agents: [modelAgent({ name: 'assistant', description: 'Helps', instructions })] });`,
  );
  await dev.says(/Waiting for a change/);
  for (const prompt of ['Be kind.', 'Be exact.']) {
    cli.folder.write('prompt.ts', `export const instructions = '${prompt}';`);
    expect(await ask()).toContain(prompt);
  }

  dev.kill('SIGINT');
  // Every process of the app holds this pipe open.
  await until(() => dev.child.stdout?.closed === true);
  const { code, stdout } = await dev.ended;
  expect(code).toBe(0);
  expect(stdout.match(/app started/g)).toHaveLength(1);
});

test('the app gets its arguments and the connection, and cadre dev ends with its exit code', async () => {
  installProgram(
    'brief',
    `const { TEMPORAL_NAMESPACE, CADRE_MODEL, OPENAI_API_KEY } = process.env;
    console.log(process.argv[2], TEMPORAL_NAMESPACE, CADRE_MODEL, OPENAI_API_KEY); process.exitCode = 7;`,
  );
  const { code, stdout, stderr } = await cli.start(['dev', '--json', '--', 'brief', '--port']).ended;
  expect(code).toBe(7);
  // Next.js loads the key itself.
  expect(stderr).toContain('--port default openai/gpt-6-luna undefined\n');
  expect(jsonLines(stdout)).toContainEqual({ command: ['brief', '--port'], exitCode: 7 });
});

test('the app ends if cadre dev is killed', async () => {
  installProgram('idle', "console.log('app started'); setTimeout(() => {}, 120000);");
  const dev = cli.start(['dev', '--', 'idle']);
  await dev.says(/app started/);
  await dev.says(/worker ready/);
  dev.child.kill('SIGKILL');
  // The app holds this pipe open.
  await until(() => dev.child.stdout?.closed === true);
  expect(dev.child.signalCode).toBe('SIGKILL');
});

test('a missing program is a usage error', async () => {
  const { code, stdout, stderr } = await cli.start(['dev', '--', 'no-such-program']).ended;
  expect(stdout + stderr).toMatch(/node_modules\/\.bin or on PATH.*no-such-program/);
  expect(code).toBe(2);
});
