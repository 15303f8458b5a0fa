// Runs the function that a user would upload, under Temporal's worker controller and with a real S3 server.
// Needs the npm registry and `python3`. CADRE_TEST_SDK selects versions of the Temporal SDK, such as `latest`.
import { existsSync, readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { type Script, ScriptedModel } from '../../src/testing';
import { PDF } from '../models/file-names/samples';
import { ROOT } from '../support/cli';
import { type DeployedTeam, deployTeam, withLog } from './deployed-team';
import { OutsideService } from './outside-service';

const CHOSEN_SDKS = process.env['CADRE_TEST_SDK'];
/** The nightly workflow repeats these tests with the lowest and the newest SDK. */
const SDKS = (CHOSEN_SDKS || '1.29.0').split(',');
const MINUTES = 60_000;
const KEY = 'key-of-the-test';
const TOPICS = /tides|topic-\d+/;

const SAGA = `name: trip
steps:
  - { id: flight, agent: booker, kind: compensable, input: flight }
  - { id: hotel, agent: booker, kind: compensable, input: hotel }
  - { id: pay, agent: decliner, input: {} }
`;

/**
 * Calls each tool and returns the results. Without tools, returns the prompt. In a workspace, it only runs the first
 * line of its instructions.
 */
const script: Script = ({ system, tools, turn, messages }) => {
  const prompt = messages[0]?.text ?? '';
  if (tools.length === 0) return { kind: 'answer', output: { text: prompt } };
  if (turn === 1 && tools.some(({ name }) => name === 'bash'))
    return { kind: 'answer', toolCalls: [{ name: 'bash', input: { command: system.split('\n')[0] } }] };
  const [topic] = TOPICS.exec(prompt) ?? [];
  if (turn === 1) return { kind: 'answer', toolCalls: tools.map(({ name }) => ({ name, input: { topic } })) };
  const results = messages.filter(({ role }) => role === 'tool').map(({ text }) => text);
  return { kind: 'answer', output: topic === undefined ? { results } : { facts: results } };
};

const containing = (text: string): unknown => expect.stringContaining(text);

jest.setTimeout(2 * MINUTES);

describe.each(SDKS)('the built function with Temporal SDK %s', (sdk) => {
  // The other versions show that a team without workspaces does not need just-bash.
  const hasWorkspaces = sdk === SDKS[0];
  const cleanUps: (() => unknown)[] = [];
  const defer = (cleanUp: () => unknown): void => void cleanUps.unshift(cleanUp);
  let model: ScriptedModel;
  let service: OutsideService;
  let team: DeployedTeam;

  const cadre = (...args: string[]): Promise<string> =>
    team.project.cadre(...args).catch(withLog(team.emulator));
  const run = async (...args: string[]): Promise<unknown> =>
    JSON.parse(await cadre('run', ...args, '--no-worker', '--json'));
  const read = (file: string): string => readFileSync(join(team.project.folder.path, file), 'utf8');

  beforeAll(async () => {
    model = await ScriptedModel.start(script, { key: KEY, strict: true });
    defer(() => model.close());
    service = await OutsideService.start();
    defer(() => service.close());
    const variables = {
      CADRE_MODEL: 'openai/gpt-6-luna',
      OPENAI_BASE_URL: model.url,
      OPENAI_API_KEY: KEY,
      ANTHROPIC_BASE_URL: model.url,
      ANTHROPIC_API_KEY: KEY,
      CADRE_MODEL_URL: model.url,
      CADRE_MODEL_KEY: KEY,
      MCP_PROGRAM: join(ROOT, 'test', 'models', 'mcp', 'server.js'),
      MCP_URL: `${service.url}/mcp`,
      EFFECTS_URL: `${service.url}/effects`,
    };
    // A release of another package must not break the default run.
    team = await deployTeam({ sdk, locked: !CHOSEN_SDKS, hasWorkspaces, variables, defer });
  }, 10 * MINUTES);

  beforeEach(() => {
    service.effects.length = 0;
  });

  afterAll(async () => {
    for (const cleanUp of cleanUps) await cleanUp();
  });

  test("fits AWS's upload limit, and its deployment checks the bucket", () => {
    expect(team.zippedBytes).toBeLessThan(50 * 1024 * 1024);
    expect(team.deployment).toContain('Its bucket honours conditional writes');
  });

  test('runs the task of `cadre init --model` with a budget', async () => {
    expect(await run('article', '--topic', 'tides', '--budget', 'money=1')).toMatchObject({
      status: 'completed',
      outputs: { text: containing('the moon moves the sea') },
    });
  });

  test.each([
    ['openai', 'openai', 'input'],
    ['anthropic', 'anthropic', 'messages'],
    ['compatible', 'openai', 'messages'],
  ])('runs a model agent with a tool on the provider %s', async (provider, format, field) => {
    expect(await run(provider)).toMatchObject({
      status: 'completed',
      outputs: { results: [containing('function press')] },
    });
    // The request's format identifies the provider package.
    expect(model.calls.at(-1)?.request).toMatchObject({
      format,
      body: { [field]: expect.any(Array) as unknown },
    });
  });

  test('sends a file of the command line to the model, through the bucket', async () => {
    team.project.folder.write('march.pdf', PDF.toString());
    expect(await run('read', '--scan', 'march.pdf')).toMatchObject({ status: 'completed' });
    expect(model.calls.at(-1)?.request.messages[0]?.files).toMatchObject([{ mediaType: 'application/pdf' }]);
  });

  test('runs `context.model` and `context.tool` with a tenant', async () => {
    expect(await run('foreigner', '--tenant', 'acme')).toMatchObject({ status: 'completed' });
    expect(model.calls.at(-1)?.request.messages.at(-1)?.text).toContain('tenant acme');
  });

  test('calls MCP servers over standard input and over HTTP', async () => {
    expect(await run('mcp')).toMatchObject({
      status: 'completed',
      outputs: { results: [containing('"files":7'), containing('hello over HTTP')] },
    });
  });

  test('continues after an answer in a later invocation, and repeats no effect', async () => {
    const { emulator } = team;
    const answer = async (): Promise<number> => {
      while (!(await cadre('inbox')).includes('Refund?')) await emulator.settled();
      await emulator.settled();
      const before = emulator.invocations.length;
      await cadre('answer', 'refund', 'cashier', 'yes');
      return before;
    };
    const [result, before] = await Promise.all([run('refund', '--id', 'refund'), answer()]);
    expect(result).toMatchObject({ status: 'completed', outputs: 'paid after yes' });
    expect(service.effects).toEqual(['offered', 'paid after yes']);
    expect(emulator.invocations.length).toBeGreaterThan(before);
  });

  test('continues `run` after a sleep in a later invocation, and lets a model delegate', async () => {
    const { emulator } = team;
    await emulator.settled();
    const [invocations, calls] = [emulator.invocations.length, model.calls.length];
    expect(await run('journey')).toMatchObject({
      status: 'completed',
      outputs: { results: [containing('seat 7')] },
    });
    expect(service.effects).toEqual(['booked flight', 'reserved']);
    expect(model.calls).toHaveLength(calls + 2);
    expect(emulator.invocations.length).toBeGreaterThan(invocations + 1);
  });

  test('undoes a failed saga in reverse order', async () => {
    team.project.folder.write('trip.yaml', SAGA);
    await expect(cadre('saga', 'run', 'trip.yaml', '--no-worker')).rejects.toThrow(
      /ended with 1:.*The card is declined/s,
    );
    expect(service.effects).toEqual(['booked flight', 'booked hotel', 'cancelled hotel', 'cancelled flight']);
  });

  test('runs a batch of model agents', async () => {
    const topics = Array.from({ length: 20 }, (_, index) => `topic-${index}`);
    team.project.folder.write('rows.csv', ['topic', ...topics].join('\n'));
    await cadre('batch', 'rows.csv', '--task', 'article', '--out', 'results.jsonl', '--no-worker');
    const rows = read('results.jsonl').trim().split('\n');
    expect(rows.map((line): unknown => JSON.parse(line))).toMatchObject(
      topics.map((topic) => ({ result: { text: containing(`no article about ${topic} yet`) } })),
    );
  });

  test('has the default sandbox only if an agent uses it', () => {
    expect(existsSync(join(team.project.folder.path, 'build', 'lambda', 'shell-thread.js'))).toBe(
      hasWorkspaces,
    );
  });

  if (hasWorkspaces) {
    test('runs commands in workspaces, and merges their versions', async () => {
      team.project.folder.write('notes/notes.txt', 'one\ntwo\n');
      team.project.folder.write('notes/.gitignore', '*.log\n');
      expect(await run('revise', '--repo', 'notes')).toMatchObject({
        status: 'completed',
        outputs: { results: [containing('Exit code 0\nnotes.txt\nONE\ntwo\nthree\n')] },
      });
    });

    test('is not built if a workspace needs just-bash, and it is missing', async () => {
      const installed = join(team.project.folder.path, 'node_modules', 'just-bash');
      renameSync(installed, `${installed}-moved`);
      const building = team.project.cadre('build', 'lambda', 'lambda.ts');
      await expect(building.finally(() => renameSync(`${installed}-moved`, installed))).rejects.toThrow(
        /ended with 2:.*agent "scribe".*npm install just-bash/s,
      );
    });
  }

  test('needs no permission that its generated role lacks', () => {
    expect(team.denied).toEqual([]);
  });

  test('ends every invocation without an error', async () => {
    await team.emulator.settled();
    expect(team.emulator.invocations.filter(({ outcome }) => outcome !== 'succeeded')).toEqual([]);
  });
});
