import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type StackFlags, stackSettings } from '../../../../src/features/lambda/cli/stack/stack-settings';
import { stackTemplate } from '../../../../src/features/lambda/cli/stack/stack-template';
import { checkVariablesSize } from '../../../../src/features/lambda/cli/stack/variables-size';
import { writeStack } from '../../../../src/features/lambda/cli/stack/write-stack';
import type { ArtifactStore } from '../../../../src/storage/artifact-store';
import { Copies } from '../../../../src/storage/copies/copies';
import { UserStore } from '../../../../src/storage/knowledge/user-store';
import { openArtifacts } from '../../../../src/storage/open-artifacts';
import { Cli } from '../../../support/cli';
import { isAllowedForFunction } from '../../../support/function-role';
import { S3Server } from '../../../support/s3-server';
import { TemporaryFolder } from '../../../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();
const MODEL = { CADRE_MODEL: 'openai/gpt-5', OPENAI_API_KEY: 'canary "key"' };
const SETTINGS = stackSettings({ stack: 'shop' }, MODEL);

function resource(name: string, builtAt = 'today'): string {
  const template = stackTemplate(SETTINGS, { path: 'lambda', arch: 'x64', builtAt });
  return JSON.stringify((template as { Resources: Record<string, object> }).Resources[name]);
}

test("the function receives the model by value and the model's key by reference", () => {
  expect(resource('Function')).toContain('"CADRE_MODEL":"openai/gpt-5"');
  expect(resource('Function')).toContain(':SecretString:OPENAI_API_KEY}}');
  expect(resource('Function')).not.toContain('canary');
});

test('each build and each parameter of the function replaces the version, and old versions stay', () => {
  for (const name of ['Function', 'Version']) expect(resource(name, 'tomorrow')).not.toBe(resource(name));
  for (const [, parameter] of resource('Function').matchAll(/"Ref":"(?!LogGroup)(\w+)"/g)) {
    expect(resource('Version')).toContain(`\${${parameter}}`);
  }
  expect(resource('Version')).toContain('"UpdateReplacePolicy":"Retain"');
});

test("Temporal's role requires the external ID and cannot decrypt the variables", () => {
  expect(resource('InvocationRole')).toContain('"StringEquals":{"sts:ExternalId"');
  expect(resource('InvocationRole')).toContain('"Effect":"Deny","Action":["kms:Decrypt"]');
});

test.each<[StackFlags, RegExp]>([
  [{ stack: 'my shop' }, /--stack/],
  [{ env: ['canary'] }, /--env NAME=VALUE/],
  [{ secret: ['TOKEN=canary'] }, /--secret NAME/],
  [{ env: ['TEMPORAL_API_KEY=canary'] }, /does not already set/],
  [{ env: ['TOKEN=canary'], secret: ['TOKEN'] }, /--env does not set/],
])('%j is rejected without showing a value', (flags, message) => {
  expect(() => stackSettings(flags, {})).toThrow(message);
  expect(() => stackSettings(flags, {})).not.toThrow(/canary/);
});

test('the commands run in a shell, and pass on the secrets, the template and the outputs', async () => {
  const { commands, template } = await writeStack(SETTINGS, join(folder.path, "Ada's shop"), 'x64');
  folder.script(
    'bin/aws',
    'case "$2" in',
    'create-secret) cat > "$HOME/secret" ;;',
    'package) cp "$4" "$8" ;;',
    'deploy) cp "$4" "$HOME/deployed" ;;',
    'describe-stacks) echo --arn A --role R ;;',
    'esac',
  );
  folder.script('bin/npx', 'printf "%s," "$@"');
  const script = ['set -e', 'cd "$PROJECT"', 'PATH="$HOME/bin:$PATH"', ...commands.setup, ...commands.deploy];
  const cli = new Cli(folder, { ...MODEL, AWS_REGION: 'eu-central-1', PROJECT: process.cwd() });
  expect(await cli.shell(script.join('\n'))).toMatchObject({
    code: 0,
    stdout: '--no-install,cadre,deploy,lambda,--arn,A,--role,R,',
  });
  const read = (name: string): string => readFileSync(join(folder.path, name), 'utf8');
  expect(JSON.parse(read('secret'))).toEqual({ OPENAI_API_KEY: MODEL.OPENAI_API_KEY });
  expect(read('deployed')).toBe(readFileSync(template, 'utf8'));
});

test('only the deletion policy may delete recorded calls, threads and the ledger', () => {
  expect(resource('DeletionPermissions')).toContain('s3:DeleteObject');
  for (const top of ['tasks', 'threads', 'effects', 'owners/0a'])
    expect(isAllowedForFunction('s3:DeleteObject', `cadre/${top}/one`)).toBe(false);
});

describe("with the function's role, a worker", () => {
  let server: S3Server;
  let own: ArtifactStore;
  beforeEach(async () => {
    server = await S3Server.start();
    server.isAllowed = isAllowedForFunction;
    own = openArtifacts(server.environment());
  });
  afterEach(() => server.close());
  const keys = (): string => [...server.objects.keys()].join('\n');

  test("replaces a user's old knowledge", async () => {
    const user = new UserStore(own, 'ada');
    const operations = [{ type: 'pnCounter', name: 'saves', by: 1 } as const];
    for (let save = 1; save <= 9; save += 1)
      await user.write({ id: `${save}`, select: () => [{ operations, at: 0, saw: 0, lastWrite: Infinity }] });
    expect((await user.read()).replica.value('pnCounter', 'saves')).toBe(9);
    expect(keys()).not.toContain('/data/0/');
  });

  test('takes over an upload, and repairs a damaged copy', async () => {
    const content = Buffer.from('a file');
    const reference = await new Copies(own, 'given').put(content);
    const copies = new Copies(own, 'made', { namespace: 'default', id: 'task' });
    await copies.adopt(reference);
    expect(keys()).not.toContain('upload-');
    const copy = /.*copies.*/.exec(keys())?.[0] ?? '';
    server.objects.set(copy, Buffer.from('damaged'));
    await copies.put(content);
    expect(server.objects.get(copy)).toEqual(content);
  });
});

describe("Lambda's limit for variables", () => {
  const withValue = (value: string) => stackSettings({ stack: 'shop', env: [`RULES=${value}`] }, {});
  // The variables that every function has, without the values that CloudFormation resolves.
  const others = `{"MALLOC_ARENA_MAX":"1","RULES":"","TEMPORAL_ADDRESS":"","TEMPORAL_NAMESPACE":"","CADRE_ARTIFACTS":"","BUILT_AT":"2026-01-01T00:00:00.000Z"}`;
  const room = 4096 - others.length;

  test('is measured in bytes of JSON', () => {
    expect(checkVariablesSize(withValue('x'.repeat(3000)), {})).toBeUndefined();
    expect(checkVariablesSize(withValue('x'.repeat(room)), {})).toContain('the largest is RULES');
    for (const last of ['xx', 'ä', '"'])
      expect(() => checkVariablesSize(withValue('x'.repeat(room - 1) + last), {})).toThrow('at least 4097');
  });

  test('causes a warning without values if the secrets of the shell exceed it', () => {
    const warning = checkVariablesSize(SETTINGS, { OPENAI_API_KEY: 'canary'.repeat(700) });
    expect(warning).toContain('the largest is OPENAI_API_KEY');
    expect(warning).not.toContain('canary');
    expect(checkVariablesSize(SETTINGS, { ...MODEL, UNRELATED: 'x'.repeat(5000) })).toBeUndefined();
  });

  test('fails the build before it bundles', async () => {
    const file = folder.write('lambda.ts', '');
    const ended = await new Cli(folder, {}).run([
      'build',
      'lambda',
      file,
      '--env',
      `RULES=${'canary'.repeat(700)}`,
    ]);
    expect(ended.code).toBe(2);
    expect(ended.stdout).toContain('at most 4096 bytes');
    expect(ended.stdout + ended.stderr).not.toMatch(/canary|Bundling/);
  });
});
