// Installs the package next to the newest AI SDK 7 and 6, and runs the files in `sdk7/`.
import { cpSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { CadreClient } from '../../src/assembly/cadre-client';
import { connect } from '../../src/client/connection/connection';
import { FileArtifactStore } from '../../src/storage/artifact-store';
import { ScriptedModel } from '../../src/testing/scripted-model';
import { step } from '../support/agents';
import { Cli, type CliProcess, ROOT, until } from '../support/cli';
import { type DevServer, startDevServer } from '../support/dev-server';
import { InstalledProject, packRepository } from '../support/installed-project';

const PATIENCE = 120_000;
jest.setTimeout(5 * PATIENCE);
const PACKAGES = ['ai@7', 'ai6@npm:ai@6', '@ai-sdk/anthropic@latest', '@ai-sdk/react@latest', 'zod@4'];
/** The oldest releases whose chats Cadre supports. */
const OLDEST = ['oldest6@npm:ai@6.0.325', 'oldest7@npm:ai@7.0.15'];
const REACT = [
  'react@19',
  'react-test-renderer@19',
  '@types/react@19',
  '@types/react-test-renderer@19',
  '@types/node@26',
];
const CALLS = [
  { name: 'look', input: { order: 'A' } },
  { name: 'refund', input: { order: 'stolen' } },
  { name: 'refund', input: { order: 'A' } },
];

describe('the installed package', () => {
  let project: InstalledProject;
  let server: DevServer;
  let model: ScriptedModel;
  let client: CadreClient;
  let cli: Cli;

  beforeAll(async () => {
    project = new InstalledProject({ type: 'module' });
    const { folder } = project;
    const { tarball } = await packRepository(project);
    const flags = [
      '--ignore-scripts',
      '--no-audit',
      '--no-fund',
      '--prefer-offline=false',
      '--fetch-retries=4',
      '--fetch-timeout=120000',
    ];
    await project.install('npm', 'install', ...flags, tarball, ...PACKAGES, ...OLDEST, ...REACT);
    cpSync(join(__dirname, 'sdk7'), folder.path, { recursive: true });
    server = await startDevServer();
    model = await ScriptedModel.start(
      ({ turn, messages }) => {
        const isSeven = messages[0]?.text.includes('do seven');
        const call = (isSeven ? CALLS : CALLS.toSpliced(1, 1))[turn - 1];
        if (call !== undefined) return { kind: 'answer', reasoning: 'Next.', toolCalls: [call] };
        return isSeven ? { kind: 'answer', output: { done: true } } : 'Refunded.';
      },
      { strict: true },
    );
    cli = new Cli(folder, {
      TEMPORAL_ADDRESS: server.address,
      ANTHROPIC_BASE_URL: model.url,
      ANTHROPIC_API_KEY: 'scripted-key',
    });
    await startWorker('cadre.config.mts');
    const temporal = await connect({
      address: server.address,
      namespace: server.namespace,
      configured: true,
    });
    client = new CadreClient(temporal, {
      artifacts: new FileArtifactStore(join(folder.path, 'data', 'artifacts')),
    });
  });
  beforeEach(() => {
    rmSync(join(project.folder.path, 'notes.txt'), { force: true });
    model.calls.length = 0;
  });
  afterAll(async () => {
    await cli?.stop();
    await client?.temporal.connection.close();
    await model?.close();
    await server?.stop();
    project?.remove();
  });

  async function startWorker(config: string): Promise<CliProcess> {
    const worker = cli.spawn(process.execPath, [
      join('node_modules', '.bin', 'cadre'),
      'worker',
      '--config',
      config,
    ]);
    await until(
      () => worker.child.exitCode !== null || `${worker.stdout}${worker.stderr}`.includes('ready'),
      PATIENCE,
    );
    await worker.says(/worker ready/);
    return worker;
  }

  const notes = (): string[] =>
    readFileSync(join(project.folder.path, 'notes.txt'), 'utf8').trim().split('\n');
  const compile = (...files: string[]): Promise<string> =>
    project.run(
      join(ROOT, 'node_modules', '.bin', 'tsc'),
      '--noEmit',
      '--strict',
      '--skipLibCheck',
      '--module',
      'nodenext',
      '--types',
      'node',
      ...files,
    );

  /** Runs an agent, and approves its one question. */
  async function run(name: string): Promise<unknown> {
    const task = await client.start({ goal: 'help', plan: { steps: [step(name, name)] } });
    await Promise.race([
      task.result(),
      until(async () => (await task.describe()).state.steps[name]?.kind === 'asking', PATIENCE),
    ]);
    expect(notes()).not.toContain('refund A');
    await task.answer(name, 'yes', { hash: (await task.question(name)).hash });
    return task.result();
  }

  test('the team and the chat compile', async () => {
    expect(await compile('cadre.config.mts', 'chat.mts')).toBe('');
  });

  test("the guide's page compiles with version 7, and a page with its own types with 6 and 7", async () => {
    const guide = readFileSync(join(ROOT, 'docs', 'guides', 'http.md'), 'utf8');
    const [, page = ''] = /```tsx\n([^]*?)```/.exec(guide) ?? [];
    expect(page).toContain('useChat(');
    project.folder.write('page.tsx', page);
    const typed = readFileSync(join(__dirname, 'sdk7', 'typed-chat.mts'), 'utf8');
    project.folder.write('typed-chat-6.mts', typed.replace("from 'ai'", "from 'ai6'"));
    expect(await compile('--jsx', 'react-jsx', 'page.tsx', 'typed-chat.mts', 'typed-chat-6.mts')).toBe('');
  });

  test("Cadre's models compile with versions 6 and 7", async () => {
    const source = readFileSync(join(__dirname, 'sdk7', 'both-models.mts'), 'utf8');
    project.folder.write('both-models-6.mts', source.replace("from 'ai'", "from 'ai6'"));
    expect(await compile('both-models.mts', 'both-models-6.mts')).toBe('');
  });

  test('the compiler names a misspelt option', async () => {
    project.folder.write(
      'typos.mts',
      `import { ToolLoopAgent } from 'ai';
import { modelAgent } from 'cadre';
import { z } from 'zod';
const common = { name: 'a', description: 'a' };
modelAgent({ ...common, instructions: 'Help.', maxStep: 3 });
modelAgent({ ...common, agent: new ToolLoopAgent({ model: 'a/b' }), rigts: {} });
modelAgent({ ...common, instructions: 'Help.', tools: { t: { description: 't', input: z.object({}), run: () => 1, efect: 'read' } } });`,
    );
    await expect(compile('typos.mts')).rejects.toThrow(
      /'maxStep' does not exist[^]*'rigts' does not exist[^]*'efect' does not exist/,
    );
  });

  test('a ToolLoopAgent of version 7 follows `toolApproval`, and continues with its earlier steps', async () => {
    expect(await run('seven')).toEqual({ seven: { done: true } });
    expect(notes()).toEqual([
      'step 0 of 0',
      'look A',
      'step 1 of 1',
      'step 2 of 2',
      'step 2 of 2',
      'refund A',
      'step 3 of 3',
    ]);
    expect(model.calls).toHaveLength(4);
    const results = model.calls.at(-1)?.request.messages.filter(({ role }) => role === 'tool');
    expect(results).toMatchObject([
      { files: [{ mediaType: 'image/png' }] },
      { text: expect.stringContaining('not ours') },
      { text: 'refund A' },
    ]);
    expect(JSON.stringify(model.calls[0]?.request.body['tools'])).toContain('web_search_20250305');
  });

  test.each(['six', 'mixed'])('the agent %s asks for approval, and repeats no call', async (name) => {
    expect(await run(name)).toEqual({ [name]: 'Refunded.' });
    expect(notes()).toEqual(['look A', 'refund A']);
    expect(model.calls).toHaveLength(3);
    if (name === 'six') return;
    expect(JSON.stringify(model.calls.at(-1)?.request.body)).toMatch(
      /(?=.*web_search_20250305)(?=.*image\/png)(?=.*Looks an order up)/,
    );
  });

  test('`useChat` shows an approval and the answer', async () => {
    const { code, stdout, stderr } = await cli.spawn(process.execPath, ['chat.mts']).ended;
    expect([code, code === 0 ? '' : stderr]).toEqual([0, '']);
    expect(JSON.parse(stdout)).toEqual(
      expect.arrayContaining([
        expect.objectContaining({ state: 'output-available', output: 'refund A' }),
        expect.objectContaining({ type: 'text', text: 'Refunded.' }),
      ]),
    );
    expect(notes()).toEqual(['look A', 'refund A']);
  });

  test.each(['oldest6', 'ai6', 'oldest7', 'ai'])('two pages of %s follow one thread', async (sdk) => {
    const { code, stderr } = await cli.spawn(process.execPath, ['follow.mjs', sdk]).ended;
    expect([code, code === 0 ? '' : stderr]).toEqual([0, '']);
    expect(notes()).toEqual(['look A', 'refund A']);
  });

  describe('a page shows the same with `chatHandler` as with the AI SDK alone', () => {
    const CONFIG = join('differential', 'cadre.config.mts');
    /** The observations of `differential/run.mts`, by setup and conversation. */
    type Pages = Record<string, Record<string, unknown>>;
    let expected: Pages;
    let worker: CliProcess;

    async function play(situation: string, inTheMiddle?: () => Promise<void>): Promise<Pages> {
      const pages = cli.spawn(process.execPath, [join('differential', 'run.mts'), situation]);
      await until(
        () => pages.child.exitCode !== null || pages.stdout.includes('in the middle'),
        3 * PATIENCE,
      );
      await inTheMiddle?.();
      const { code, stderr } = await pages.ended;
      expect([code, code === 0 ? '' : stderr]).toEqual([0, '']);
      return JSON.parse(readFileSync(join(project.folder.path, `${situation}.json`), 'utf8')) as Pages;
    }

    const expectedWith = (fields: Pages[string]): Pages =>
      Object.fromEntries(Object.entries(expected).map(([name, page]) => [name, { ...page, ...fields }]));

    beforeAll(async () => {
      [expected, worker] = await Promise.all([play('sdk'), startWorker(CONFIG)]);
    });

    test('the team and the pages compile', async () => {
      expect(await compile('--allowImportingTsExtensions', CONFIG, join('differential', 'run.mts'))).toBe('');
    });

    test('the SDK alone finishes seven conversations in each of four setups', () => {
      expect(Object.values(expected).map((page) => page['errors'])).toEqual(
        Array.from({ length: 28 }, () => []),
      );
    });

    test('live, and in the history', async () => {
      expect(await play('live')).toEqual(expected);
    });

    test('after a reload in the middle, except for the calls of `onData`', async () => {
      expect(await play('reload')).toEqual(expectedWith({ data: expect.anything() }));
    });

    test('after a killed worker, if the page replaces an outdated answer', async () => {
      const pages = await play('kill', async () => {
        worker.kill('SIGKILL');
        await worker.ended;
        worker = await startWorker(CONFIG);
        project.folder.write('gate-is-open', '');
      });
      expect(pages).toEqual(expectedWith({ data: expect.anything(), replacements: expect.any(Number) }));
    });
  });
});
