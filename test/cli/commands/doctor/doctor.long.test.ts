// Runs `cadre doctor` against a real server.
import { join } from 'node:path';
import { msToTs } from '@temporalio/common/lib/time';
import { type Script, ScriptedModel } from '../../../../src/testing/scripted-model';
import { pickPort } from '../../../../src/workers/local-server';
import { step } from '../../../support/agents';
import { json, sane, until } from '../../../support/cli';
import { CliStage } from '../../../support/cli-stage';
import { CliTeam } from '../../../support/cli-team';
import { S3Server, S3_CREDENTIALS } from '../../../support/s3-server';

let cli: CliStage;
let team: CliTeam;

beforeAll(async () => {
  cli = await CliStage.start();
  team = new CliTeam(cli.folder);
  await cli.worker();
});

afterAll(() => cli.close());

describe('cadre doctor', () => {
  test('finds no problem if a worker runs', async () => {
    const ended = await cli.run(['doctor', '--json']);
    const { ok, findings } = json(ended) as { ok: boolean; findings: { check: string; kind: string }[] };
    expect(ended.code).toBe(0);
    expect(ok).toBe(true);
    expect(findings.map(({ check }) => check)).toEqual(
      expect.arrayContaining([
        'Node',
        'workflows',
        'artifacts',
        'ledger',
        'configuration',
        'server',
        'connection',
        'namespace',
        'worker',
      ]),
    );
    expect(findings.filter(({ kind }) => kind === 'failed')).toEqual([]);
  });

  test.each<[string, string[], RegExp, number]>([
    ['no worker polls', ['--cadre', 'deserted'], /! worker +no worker polls the queue "deserted"/, 0],
    [
      'the namespace does not exist',
      ['--namespace', 'nowhere'],
      /✗ namespace +there is no namespace "nowhere"/,
      1,
    ],
    [
      'the configuration is broken',
      ['--config', 'broken.js'],
      /✗ configuration +Cannot load .*broken\.js/,
      1,
    ],
    ['the profile is unknown', ['--profile', 'nowhere'], /✗ connection +.*nowhere/, 3],
  ])('reports that %s', async (_what, args, message, code) => {
    cli.folder.write('broken.js', 'module.exports = {');
    const ended = await cli.run(['doctor', ...args]);
    sane(ended);
    expect(ended.stdout).toMatch(message);
    expect(ended.stdout).toMatch(/→ /);
    expect(ended.code).toBe(code);
  });

  test('reports whether the search attribute is registered, and how to register it', async () => {
    const { temporal } = await cli.client();
    const namespace = 'bare';
    const workflowExecutionRetentionPeriod = msToTs(86_400_000);
    await temporal.workflowService.registerNamespace({ namespace, workflowExecutionRetentionPeriod });
    await until(async () => {
      const ended = await cli.run(['doctor', '--namespace', namespace]);
      return ended.stdout.includes(
        'temporal operator search-attribute create --namespace bare --name CadreNeedsAttention --type Keyword',
      );
    });
    expect((await cli.run(['doctor'])).stdout).toMatch(/✓ attribute +CadreNeedsAttention is registered/);
  });

  test('reports that the ledger cannot be used', async () => {
    const file = cli.folder.write('no-folder', '');
    const ended = await cli.run(['doctor'], { CADRE_LEDGER: join(file, 'ledger.db') });
    sane(ended);
    expect(ended.stdout).toMatch(/✗ ledger +The ledger .*ledger\.db cannot be used\n +→ /);
    expect(ended.code).toBe(1);
  });

  test('reports that the artifacts cannot be written', async () => {
    const file = cli.folder.write('a-file', '');
    const ended = await cli.run(['doctor'], { CADRE_ARTIFACTS: join(file, 'artifacts') });
    sane(ended);
    expect(ended.stdout).toMatch(/✗ artifacts +cannot write to/);
    expect(ended.code).toBe(1);
  });

  describe('for the model in CADRE_MODEL', () => {
    const KEY = 'the-key-of-this-model';
    let model: ScriptedModel;

    beforeAll(async () => {
      // Not strict: like a proxy, it still serves retired models.
      model = await ScriptedModel.start(answerOf, { key: KEY });
    });
    beforeEach(async () => {
      model.calls.length = 0;
      closed = await pickPort([]);
    });
    afterAll(() => model.close());
    let closed: number;
    const USAGE = { inputTokens: 20, outputTokens: 2 };
    const answerOf: Script = ({ tools, outputSchema }) => {
      if (tools.length > 0) {
        return { kind: 'answer', toolCalls: [{ name: 'weather', input: { city: 'Oslo' } }], usage: USAGE };
      }
      return { kind: 'answer', text: outputSchema === undefined ? 'ok' : '{"city":"Oslo"}', usage: USAGE };
    };
    const openai = (key = KEY): Record<string, string> => ({
      CADRE_MODEL: 'openai/gpt-6-luna',
      OPENAI_BASE_URL: model.url,
      OPENAI_API_KEY: key,
    });

    test('warns if it is retired, also as JSON, and still calls it', async () => {
      const retired = { ...openai(), CADRE_MODEL: 'openai/gpt-5-mini' };
      const ended = await cli.run(['doctor', '--json'], retired);
      expect(ended.stdout).toContain(
        '"check":"model retirement","kind":"warning","message":"openai/gpt-5-mini was retired on 2026-12-11"',
      );
      expect(ended.code).toBe(0);
      expect(model.calls).toHaveLength(4);
    });

    test('a worker warns if it is retired, and starts', async () => {
      const worker = cli.start(['worker'], { ...openai(), CADRE_MODEL: 'openai/gpt-5-mini' });
      await worker.says(/worker ready/);
      worker.kill('SIGINT');
      const { stderr } = await worker.ended;
      expect(stderr).toContain(
        'openai/gpt-5-mini was retired on 2026-12-11. Choose a current model for CADRE_MODEL',
      );
    });

    test('calls it, and reports the duration, the cost and its features', async () => {
      const ended = await cli.run(['doctor'], openai());
      sane(ended);
      expect(ended.stdout).toMatch(
        /^✓ model +openai\/gpt-6-luna answered in [\d.]+ m?s \(1 call, 22 tokens, \$0\.000003\)$/m,
      );
      expect(ended.stdout).toMatch(/^✓ model tools +it calls tools$/m);
      expect(ended.stdout).toMatch(/^✓ model schema +it answers with JSON by a schema$/m);
      expect(ended.code).toBe(0);
      expect(model.calls).toHaveLength(4);
    });

    test('reports if it supports neither tools nor schemas', async () => {
      model.becomes(() => 'ok');
      const ended = await cli.run(['doctor'], openai());
      model.becomes(answerOf);
      expect(ended.stdout).toMatch(/^! model tools +.*it called no tool\n +→ /m);
      expect(ended.stdout).toMatch(/^! model schema +.*does not match the schema\n +→ /m);
      expect(ended.code).toBe(0);
    });

    test('makes no call without a model, or with CADRE_OFFLINE=1', async () => {
      for (const environment of [{}, { ...openai(), CADRE_OFFLINE: '1' }]) {
        const ended = await cli.run(['doctor'], environment);
        expect(ended.stdout).not.toMatch(/^. model/m);
      }
      expect(model.calls).toEqual([]);
    });

    test('reports that its price is unknown', async () => {
      const ended = await cli.run(['doctor'], {
        CADRE_MODEL: 'compatible/own',
        CADRE_MODEL_URL: model.url,
        CADRE_MODEL_KEY: KEY,
      });
      expect(ended.stdout).toMatch(
        /^! model +compatible\/own answered in .* \(1 call, 22 tokens, price unknown\)\n +→ Add the model's price .* CADRE_PRICES/m,
      );
      expect(ended.code).toBe(0);
    });

    test.each<[string, () => Record<string, string>, RegExp]>([
      [
        'refuses the key',
        () => openai('a-wrong-key'),
        /openai\/gpt-6-luna answered 401: Incorrect API key provided\n +→ Correct what the provider reports/,
      ],
      [
        'has no key',
        () => ({ CADRE_MODEL: 'anthropic/claude-haiku-4-5' }),
        /Expected ANTHROPIC_API_KEY to contain the API key .*\n +→ Set the provider's key/,
      ],
      [
        'is not reached',
        () => ({ CADRE_MODEL: 'compatible/own', CADRE_MODEL_URL: `http://127.0.0.1:${closed}/v1` }),
        /compatible\/own .*ECONNREFUSED.*\n +→ Wait until the provider recovers/,
      ],
      [
        'is invalid',
        () => ({ CADRE_MODEL: 'own' }),
        /Expected a model as provider\/model.*\n +→ Set CADRE_MODEL/,
      ],
    ])('reports that it %s, and fails', async (_what, environment, message) => {
      const ended = await cli.run(['doctor'], environment());
      expect(ended.stdout).toMatch(new RegExp(`^✗ model +(?:${message.source})`, 'm'));
      expect(ended.stdout).not.toContain('a-wrong-key');
      expect(ended.code).toBe(1);
    });

    test('reports the date of the prices, and problems with their file', async () => {
      const file = cli.folder.write('prices.json', '\ufeff{ "date": "2026-11-22", "models": {} }\r\n');
      // Value from an environment file with Windows line endings.
      const known = await cli.run(['doctor'], { CADRE_PRICES: `${file}\r` });
      expect(known.stdout).toMatch(/^✓ prices +.*prices\.json, of 2026-11-22$/m);
      cli.folder.write('prices.json', '{ "models": { "own/model": { "input": -1, "output": 2 } } }');
      const wrong = await cli.run(['doctor'], { CADRE_PRICES: file });
      expect(wrong.stdout).toMatch(
        /^✗ prices +Expected `input` in `models\["own\/model"\]` of .*prices\.json, .* got -1\n +→ /m,
      );
      expect(wrong.code).toBe(1);
    });
  });

  describe('for artifacts in S3', () => {
    let bucket: S3Server;

    beforeEach(async () => {
      bucket = await S3Server.start();
    });
    afterEach(() => bucket.close());

    test('reports their location after a test write', async () => {
      // The record of the worker's team names a folder.
      const ended = await cli.run(['doctor', '--cadre', 'in-bucket'], bucket.environment());
      sane(ended);
      expect(ended.stdout).toMatch(/✓ artifacts +s3:\/\/artifacts\/cadre at http/);
      expect(ended.code).toBe(0);
      expect(ended.stdout).toMatch(/✓ ledger +s3:\/\/artifacts\/cadre at http/);
      expect([...bucket.objects.keys()]).toEqual([
        'cadre/doctor/record',
        expect.stringMatching(/^cadre\/effects\//),
      ]);
    });

    test('reports that the bucket overwrites records', async () => {
      bucket.conditions = false;
      const ended = await cli.run(['doctor'], bucket.environment());
      expect(ended.stdout).toMatch(/✗ artifacts +.* overwrites existing objects.*\n +→ .*If-None-Match/);
      expect(ended.stdout).toMatch(
        /✗ ledger +.* overwrites what another worker has written.*\n +→ .*If-Match/,
      );
      expect(ended.code).toBe(1);
    });

    test('reports the error of the bucket, without secrets', async () => {
      bucket.mishaps.push({ kind: 'refuse', status: 403, code: 'AccessDenied' });
      const ended = await cli.run(['doctor'], bucket.environment());
      expect(ended.stdout).toMatch(/✗ artifacts +Cannot read doctor\/.* 403 AccessDenied\. Grant .*\n +→ /);
      expect(ended.stdout + ended.stderr).not.toContain(S3_CREDENTIALS.secretAccessKey);
      expect(ended.code).toBe(1);
    });

    test('reports missing variables', async () => {
      const { CADRE_ARTIFACTS = '' } = bucket.environment();
      const ended = await cli.run(['doctor'], { CADRE_ARTIFACTS });
      expect(ended.stdout).toMatch(
        /✗ artifacts +Cannot read .* found no AWS credentials.* AWS_ACCESS_KEY_ID/,
      );
      expect(ended.code).toBe(1);
    });
  });
});

test('a missing namespace is reported, with a way to create it', async () => {
  const ended = await cli.run([
    'run',
    'a goal',
    '--json',
    '--namespace',
    'nowhere',
    '--plan',
    team.plan('j', step('a', 'echo')),
  ]);
  expect(ended.code).not.toBe(0);
  expect(json(ended)).toMatchObject({ error: { message: expect.stringContaining('nowhere') as string } });
});
