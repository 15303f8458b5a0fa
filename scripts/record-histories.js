// Records a workflow history for every shape of task, for test/replay. Run `npm run record-histories` when a
// workflow gets a new shape. Never replace a recording after a release: it proves that old tasks can still be
// replayed.
const {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} = require('node:fs');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const { build, installDependencies } = require('./prepare');

const ROOT = join(__dirname, '..');
const FOLDER = join(ROOT, 'test', 'replay', 'histories');

async function main() {
  await installDependencies();
  await build();
  process.chdir(ROOT);
  const { defineAgent, defineTask, step: stepOf } = require('../dist');
  const { CadreClient, connect, FileArtifactStore } = require('../dist/client');
  const { embeddedAgents } = require('../dist/features/research/worker/agents');
  const { CadreWorker } = require('../dist/workers');
  const { fetchServerBinary, pickPort, startEmbeddedServer } = require('../dist/workers/local-server');
  const { store } = require('../dist/storage/stored-values');
  const { cacheFolder } = require('../dist/storage/folders');
  const { installRuntime } = require('../dist/workers/runtime');
  const { NativeConnection } = require('@temporalio/worker');
  const { ApplicationFailure } = require('@temporalio/common');
  const { z } = require('zod');

  const agent = (name, act, policy = {}, skills = []) =>
    defineAgent({ name, description: name, skills, input: z.unknown(), output: z.unknown(), policy, act });
  const embeddedPlanner = embeddedAgents.find(({ name }) => name === 'planner');
  const troubles = new Map([
    ['the leader hands over', ApplicationFailure.nonRetryable('stopping', 'HandedBack')],
    ['the planner fails once', new Error('not yet')],
  ]);
  const outages = new Map();
  const QUICK = { window: { calls: 4 }, minimumCalls: 1, cooldown: 300, cooldownMax: 300 };
  const undoing = (compensate) => {
    const { resolvedPolicy } = defineAgent({
      name: 'undoing',
      description: 'undoing',
      input: z.unknown(),
      output: z.unknown(),
      act: () => undefined,
      compensate,
    });
    return { compensate, resolvedPolicy };
  };
  const usage = {
    tokens: 12,
    microUsd: 3,
    calls: 1,
    inputTokens: 10,
    cachedTokens: 0,
    outputTokens: 2,
    unseen: 0,
  };
  const called = ({ calls, step }) =>
    calls.run({
      kind: 'model',
      name: 'test/model',
      request: { step },
      reserves: { tokens: 12, microUsd: 3, calls: 1 },
      run: async () => 'answered',
      usageOf: () => ({ model: 'test/model', ...usage }),
    });
  const agents = [
    ...embeddedAgents.filter(({ name }) => name !== 'planner'),
    {
      ...embeddedPlanner,
      act(input, context) {
        const trouble = troubles.get(input.goal);
        troubles.delete(input.goal);
        if (trouble !== undefined) throw trouble;
        return embeddedPlanner.act(input, context);
      },
    },
    agent('yes', () => ({ choice: 'yes', reason: 'it is so' })),
    agent('no', () => 'no'),
    agent('unskilled', () => Promise.reject(ApplicationFailure.nonRetryable('cannot', 'Broken')), {}, [
      'count',
    ]),
    { ...agent('undoable', () => 'done'), ...undoing(() => undefined) },
    {
      ...agent('stuck', () => 'done'),
      ...undoing(() => {
        throw ApplicationFailure.nonRetryable('cannot', 'Broken');
      }),
    },
    {
      ...agent('wedged', () => Promise.reject(ApplicationFailure.nonRetryable('no reply', 'Broken'))),
      ...undoing(() => Promise.reject(ApplicationFailure.nonRetryable('cannot', 'Broken'))),
    },
    agent('skilled', () => 7, {}, ['count']),
    {
      ...agent('lost', () => Promise.reject(ApplicationFailure.nonRetryable('no reply', 'Broken'))),
      ...undoing(() => undefined),
      skills: ['count'],
    },
    agent('echo', (input) => input),
    agent(
      'flaky',
      (_input, { attempt }) => (attempt < 3 ? Promise.reject(new Error('not yet')) : 'at last'),
      {
        retry: { initialInterval: 10 },
      },
    ),
    agent('broken', () => Promise.reject(ApplicationFailure.nonRetryable('for good', 'Broken'))),
    // Fails like the activity of an agent whose worker is stopping.
    agent('handed', (_input, { attempt }) =>
      attempt === 1
        ? Promise.reject(
            ApplicationFailure.nonRetryable('stopping', 'HandedBack', {
              attemptsUsed: 1,
              checkpoint: 'kept',
            }),
          )
        : 'done',
    ),
    // The provider fails twice, and the breaker opens after the first failure.
    agent(
      'guarded',
      (_input, { step }) => {
        const calls = (outages.get(step) ?? 0) + 1;
        outages.set(step, calls);
        if (calls < 3) throw Object.assign(new Error('overloaded'), { status: 529 });
        return 'answered';
      },
      { breaker: QUICK, retry: { initialInterval: 10 } },
    ),
    agent('relied', () => Promise.reject(Object.assign(new Error('overloaded'), { status: 529 })), {
      breaker: QUICK,
      onOpen: { fallback: 'echo' },
      retry: { initialInterval: 10 },
    }),
    { ...agent('limited', (input) => input), throttle: { perSecond: 0.2 } },
    agent('local', (input) => input, { local: true }),
    {
      ...agent('caller', (_input, context) => called(context)),
      ...undoing((_undo, context) => called(context)),
    },
    agent('broken-caller', async (_input, context) => {
      await called(context);
      throw ApplicationFailure.nonRetryable('for good', 'Broken');
    }),
    agent('delegator', async (last, { call }) => {
      await Promise.all([call({ name: 'undoable' }, 1), call({ name: 'caller' }, 2)]);
      return call({ name: last }, 3);
    }),
    agent('noter', async (fails, { board }) => {
      await board.post({ fails });
      if (fails) throw ApplicationFailure.nonRetryable('for good', 'Broken');
      return (await board.read()).length;
    }),
    agent('note-reader', async (_input, { board, call }) => {
      await call({ name: 'noter' }, true).catch(() => undefined);
      await call({ name: 'noter' }, false);
      return board.read();
    }),
    // Passes the options of a model's handoff.
    agent('relay', async (left, { call, artifacts }) =>
      left === 0
        ? 'done'
        : call({ name: 'relay' }, left - 1, {
            conversation: await store(artifacts, 'Hello', 0),
            place: '1/0/handoff',
          }),
    ),
    agent('careful', (_input, { call }) => call({ name: 'echo' }, 1, { approval: {} })),
    agent('task-caller', (name, { call }) => call(section, name)),
    agent('learner', async (_input, { knowledge }) => {
      const counters = [knowledge.counter('steps'), knowledge.per('user').counter('steps')];
      for (const counter of counters) counter.increment();
      return Promise.all(counters.map((counter) => counter.value()));
    }),
    agent('mentor', async (_input, { knowledge, call }) => {
      const counter = knowledge.counter('steps');
      counter.increment();
      await call({ name: 'learner' }, 1);
      knowledge.per('user').counter('steps').increment();
      return call({ name: 'learner' }, await counter.value());
    }),
    agent('releaser', () => null),
    agent('asker', (_input, { ask }) => ask({ name: 'go', question: 'Shall I?', options: ['yes', 'no'] })),
    agent('hasty', (_input, { ask }) =>
      ask({ name: 'go', question: 'Now?', answerWithin: 1000 }).catch(({ type }) => type),
    ),
    agent('big', () => 'x'.repeat(50_000)),
    agent(
      'slow',
      (_input, { signal }) =>
        new Promise((_resolve, reject) => signal.addEventListener('abort', () => reject(signal.reason))),
    ),
  ];
  const echo = agents.find(({ name }) => name === 'echo');
  const count = defineTask({
    name: 'count',
    description: 'Asks a model about a row',
    input: z.object({ n: z.number() }),
    plan: ({ n }) => stepOf({ name: 'caller' }, { n }),
  });
  const twice = defineTask({
    name: 'twice',
    description: 'Says a word twice',
    input: z.unknown(),
    plan({ word }) {
      const first = stepOf(echo, { word });
      return stepOf(echo, [first.output.word, first.output.word]);
    },
  });
  const chain = defineTask({
    name: 'chain',
    description: 'Runs agents in sequence; the step with the index `approve` needs an approval',
    input: z.object({ names: z.array(z.string()), approve: z.number().optional() }),
    plan: ({ names, approve }) =>
      names.reduce(
        (before, name, index) =>
          stepOf({ name }, before?.output ?? 1, index === approve ? { approval: {} } : {}),
        undefined,
      ),
  });
  const learning = defineTask({
    name: 'learning',
    description: 'Shares the knowledge of the team and of a user among its steps',
    input: z.unknown(),
    sharesKnowledge: true,
    async run(_input, { call }) {
      await call({ name: 'learner' }, 1);
      await Promise.all([call({ name: 'learner' }, 2), call({ name: 'learner' }, 3)]);
      return call({ name: 'learner' }, 4);
    },
  });
  const mentoring = defineTask({
    name: 'mentoring',
    description: 'Shares knowledge with delegates, the rows of a map, and voters',
    input: z.unknown(),
    sharesKnowledge: true,
    async run(_input, { call, map }) {
      await call({ name: 'mentor' }, 1);
      await map(chain, [{ names: ['learner'] }]);
      await call([{ name: 'yes' }, { name: 'yes' }], 1);
      return call({ name: 'learner' }, 2);
    },
  });
  const mapping = defineTask({
    name: 'mapping',
    description: 'Maps rows of `chain`, and then calls the agent `last`',
    input: z.object({ rows: z.array(z.unknown()), last: z.string() }),
    async run({ rows, last }, { call, map }) {
      return call({ name: last }, await map(chain, rows, { atOnce: 1 }));
    },
  });
  const queued = defineTask({
    name: 'queued',
    description: 'Books in its turn, and then calls the agent that its input names',
    input: z.string(),
    queue: () => 'customer',
    async run(name, { call }) {
      await call({ name: 'undoable' }, 1);
      return call({ name }, 2);
    },
  });
  const section = defineTask({
    name: 'section',
    description: 'Books, sleeps, and calls the agent that its input names',
    input: z.string(),
    async run(name, { call, sleep }) {
      await call({ name: 'undoable' }, 1);
      await sleep(100);
      return call({ name }, 2);
    },
  });
  const RUNS = {
    'run-calls': async ({ call, now, random }) => {
      const first = await call(echo, [now(), random()]);
      await Promise.all([
        call(echo, first),
        call({ name: 'big' }, 1),
        call([{ name: 'yes' }, { name: 'yes' }], 1),
      ]);
      return call({ name: 'delegator' }, 'echo');
    },
    'run-caught': ({ call }) => call({ name: 'delegator' }, 'broken').catch(() => call(echo, 'instead')),
    'run-sleep': async ({ call, sleep }) => {
      await sleep(100);
      await Promise.race([call({ name: 'slow' }, 1), sleep(1000)]);
    },
    'run-message': async ({ receive }) => [
      await receive('signed', { schema: z.string(), within: '1h' }),
      await receive('paid', { within: 100 }).catch(({ type }) => type),
    ],
    'run-asked': async ({ ask, call }) => [
      await ask('Which one?'),
      await call(echo, 1, { approval: {} }),
      await call({ name: 'delegator' }, 'asker'),
    ],
    // The timer is open during the continue-as-new.
    'run-continued': async ({ call, sleep }) => {
      const deadline = sleep('1h');
      for (let round = 0; round < 14; round += 1) await Promise.race([call(echo, round), deadline]);
    },
    // The approval is open during the continue-as-new.
    'run-approval-carried': async ({ call }) => {
      const approved = call(echo, 'late', { id: 'a', approval: {} });
      for (let round = 0; round < 14; round += 1) await call(echo, round);
      return approved;
    },
    // One called task completes, one fails and is caught, and one is called by an agent.
    'run-called': async ({ call }) => [
      await call(section, 'echo'),
      await call(section, 'broken').catch(({ type }) => type),
      await call({ name: 'task-caller' }, 'echo'),
    ],
    'run-called-undone': async ({ call }) => {
      await call(section, 'echo');
      await call(section, 'broken');
    },
    'run-delegates-limited': ({ call }) =>
      call({ name: 'delegator' }, 'slow', { policy: { scheduleToClose: 3000 } }).catch(({ type }) => type),
  };
  const runs = Object.entries(RUNS).map(([name, run]) =>
    defineTask({ name, description: name, input: z.unknown(), run: (_input, context) => run(context) }),
  );
  const step = (id, name, more = {}) => ({ id, agent: name, instruction: `do ${id}`, ...more });
  const vote = (id, voters, more = {}) => ({
    id,
    vote: { agents: voters, ...more },
    instruction: `vote on ${id}`,
  });
  const SHAPES = {
    'main-job': { goal: 'How long are backups kept?', docs: 'examples/handbook' },
    'named-task': { goal: 'a task of the configuration', task: 'twice', input: { word: 'hello' } },
    'typed-undone': {
      goal: 'a typed task with a budget that fails',
      task: 'chain',
      input: { names: ['caller', 'undoable', 'broken', 'echo'] },
      budget: { calls: 5 },
    },
    ...Object.fromEntries(runs.map(({ name }) => [name, { goal: name, task: name, input: {} }])),
    'shared-knowledge': { goal: 'share knowledge', task: 'learning', input: {}, context: { user: 'ada' } },
    'shared-delegates': { goal: 'mentor', task: 'mentoring', input: {}, context: { user: 'eve' } },
    'delegate-failed': { goal: 'delegate', plan: { steps: [step('a', 'delegator', { input: 'broken' })] } },
    // `handoffs-refused` is the same task before the patch `flattens-handoffs`.
    handoffs: { goal: 'hand off', plan: { steps: [step('a', 'relay', { input: 6 })] } },
    notes: { goal: 'share notes', plan: { steps: [step('a', 'note-reader')], sharesKnowledge: true } },
    retried: { goal: 'retry', plan: { steps: [step('a', 'flaky'), step('b', 'echo', { needs: ['a'] })] } },
    'handed-back': { goal: 'hand back', plan: { steps: [step('a', 'handed')] } },
    failed: {
      goal: 'fail',
      plan: {
        steps: [
          step('a', 'echo', { input: 1 }),
          step('b', 'broken'),
          step('c', 'slow'),
          step('d', 'echo', { needs: ['c'] }),
        ],
      },
    },
    refused: { goal: 'wait for a breaker', plan: { steps: [step('a', 'guarded')] } },
    throttled: {
      goal: 'wait for a throttle',
      plan: { steps: [step('a', 'limited'), step('b', 'limited', { needs: ['a'] })] },
    },
    'fell-back': { goal: 'fall back', plan: { steps: [step('a', 'relied')] } },
    'plan-refused': { goal: 'refuse', plan: { steps: [step('a', 'nobody')] } },
    cancelled: { goal: 'cancel', plan: { steps: [step('a', 'slow'), step('b', 'echo', { needs: ['a'] })] } },
    local: {
      goal: 'local',
      plan: { steps: [step('a', 'local', { input: 7 }), step('b', 'echo', { needs: ['a'] })] },
    },
    // The first question is answered in the second run. The second question expires.
    asked: {
      goal: 'ask',
      plan: {
        steps: [
          step('a', 'asker'),
          step('b', 'hasty'),
          ...Array.from({ length: 12 }, (_, index) =>
            step(`s${index}`, 'echo', { input: index, needs: index === 0 ? [] : [`s${index - 1}`] }),
          ),
        ],
      },
    },
    'large-output': {
      goal: 'store',
      plan: { steps: [step('a', 'big'), step('b', 'echo', { input: { $output: 'a' } })] },
    },
    'handed-over': { goal: 'the leader hands over', docs: 'examples/handbook' },
    'planner-retried': { goal: 'the planner fails once', docs: 'examples/handbook' },
    reassigned: { goal: 'reassign', plan: { steps: [step('a', 'unskilled')] } },
    'replaced-undone': { goal: 'undo a replaced agent', plan: { steps: [step('a', 'lost')] } },
    'replaced-undone-early': { goal: 'undo before a replacement', plan: { steps: [step('a', 'lost')] } },
    'vote-quorum': { goal: 'vote', plan: { steps: [vote('a', ['yes', 'slow', 'yes'])] } },
    'vote-default-limit': { goal: 'restart', plan: { steps: [vote('a', ['handed', 'handed'])] } },
    'vote-tie': { goal: 'tie', plan: { steps: [vote('a', ['yes', 'no'])] } },
    'vote-time-limit': { goal: 'wait', plan: { steps: [vote('a', ['yes', 'slow'], { timeLimit: 200 })] } },
    calls: {
      goal: 'count what calls cost',
      plan: {
        steps: [
          step('a', 'caller'),
          vote('b', ['caller', 'caller']),
          step('c', 'broken-caller', { needs: ['a', 'b'] }),
        ],
      },
    },
    compensated: {
      goal: 'undo',
      plan: {
        steps: [
          step('a', 'undoable'),
          step('b', 'stuck', { needs: ['a'] }),
          step('c', 'broken', { needs: ['b'] }),
        ],
      },
    },
    'continued-as-new': {
      goal: 'count',
      plan: {
        steps: Array.from({ length: 60 }, (_, index) =>
          step(`s${index}`, 'echo', { input: index, needs: index < 20 ? [] : [`s${index - 20}`] }),
        ),
      },
    },
  };

  // `persons`: what people answer, in order.
  const SAGAS = {
    'saga-approved': {
      input: {
        name: 'pay',
        lock: 'order-42',
        timeLimit: 3_600_000,
        steps: [
          { id: 'a', agent: 'undoable' },
          { id: 'pay', agent: 'echo', kind: 'pivot', input: { of: { $output: 'a' } }, approval: {} },
          { id: 'ship', agent: 'broken' },
        ],
      },
      persons: ['yes', 'retry', 'skip'],
    },
    'saga-undone': {
      input: {
        name: 'undo',
        unwinding: { onFailure: 'goOn' },
        steps: [
          { id: 'a', agent: 'echo', input: 1, compensate: { agent: 'releaser' } },
          { id: 'b', agent: 'stuck', needs: ['a'] },
          { id: 'c', agent: 'undoable', needs: ['a'] },
          { id: 'd', agent: 'echo', needs: ['b', 'c'], approval: { answerWithin: 60_000 } },
        ],
      },
      persons: ['no', 'skip'],
    },
    'saga-time-limit': {
      input: {
        name: 'late',
        timeLimit: 1000,
        steps: [
          { id: 'a', agent: 'undoable' },
          { id: 'b', agent: 'slow' },
        ],
      },
      persons: [],
    },
  };

  // Rows that continue as tasks.
  const ROWS = {
    'row-approved': { input: { names: ['caller', 'echo', 'caller'], approve: 1 }, persons: ['yes'] },
    'row-rejected': { input: { names: ['undoable', 'echo'], approve: 1 }, persons: ['no'] },
    // Recorded with f890a82, which did not undo these rows: one completes, the other continues as new forever.
    'row-not-undone': { input: { names: ['undoable', 'broken'] } },
    'row-looping': { input: { names: ['undoable', 'broken', 'echo'] } },
  };

  installRuntime('ERROR');
  const folder = mkdtempSync(join(tmpdir(), 'cadre-record-'));
  // Rows have the same idempotency keys in every recording, so each recording needs an empty ledger.
  process.env.CADRE_LEDGER = join(folder, 'ledger.db');
  const binary = await fetchServerBinary({ cacheFolder: cacheFolder(), say: console.log });
  const settings = [{ key: 'limit.historyCount.suggestContinueAsNew', value: 90 }];
  const server = await startEmbeddedServer({
    binary,
    port: await pickPort([]),
    logFile: join(folder, 'server.log'),
    settings,
  });
  const temporal = await connect({ address: server.address, namespace: server.namespace, configured: true });
  const connection = await NativeConnection.connect({ address: server.address });
  try {
    const artifacts = new FileArtifactStore(folder);
    const client = new CadreClient(temporal, { artifacts });
    const worker = await CadreWorker.create({
      connection,
      agents,
      tasks: [chain, count, twice, learning, mentoring, mapping, queued, section, ...runs],
      artifacts,
    });
    mkdirSync(FOLDER, { recursive: true });
    await worker.runUntil(async () => {
      for (const [shape, input] of Object.entries(SHAPES)) await record(client, temporal, shape, input);
      for (const [shape, saga] of Object.entries(SAGAS)) await recordSaga(client, temporal, shape, saga);
      await recordResumed(client, temporal);
      await recordForked(client, temporal);
      await recordElection(client, temporal);
      await recordBreaker(client, temporal);
      await recordLabelledBreaker(client, temporal);
      await recordThrottle(client, temporal);
      await recordTenants(client, temporal, 'throttle-turns');
      await recordBudget(client, temporal);
      await recordReopenedBudget(client, temporal);
      await recordAgents(client, temporal);
      await recordConflict(client, temporal);
      await recordTurn(client, temporal);
      await recordDirectTurns(client, temporal);
      await recordTurnUndo(client, temporal);
      await recordStoppedUndo(client, temporal);
      await recordDismissal(client, temporal);
      await recordSelectionUndo(client, temporal);
      await recordSaves(client, temporal);
      await recordBatch(client, temporal);
      await recordBatchEnds(client, temporal);
      for (const [shape, row] of Object.entries(ROWS)) await recordRow(client, temporal, shape, row);
      await recordBatchWithTasks(client, temporal);
      await recordBatchStops(client, temporal);
      await recordMaps(client, temporal);
      await recordQueue(client, temporal);
    });
    // The worker adds the built workflows, and refuses a second copy of them from `src`.
    const source = readFileSync(join(ROOT, 'test', 'replay', 'own-saga.ts'), 'utf8');
    const workflowsPath = join(folder, 'own-saga.ts');
    writeFileSync(workflowsPath, source.replaceAll('../../src', join(ROOT, 'dist')));
    symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'));
    const own = await CadreWorker.create({
      connection,
      cadre: 'own',
      agents,
      tasks: [
        defineTask({
          name: 'counted',
          description: 'Counts',
          input: z.unknown(),
          workflow: function rounds() {},
        }),
      ],
      artifacts,
      workflowsPath,
    });
    await own.runUntil(async () => {
      const ownClient = new CadreClient(temporal, { cadre: 'own', artifacts });
      // `own-saga` is older than the patch `copy-step`.
      for (const shape of ['own-saga', 'own-saga-copied']) await recordOwn(ownClient, temporal, shape);
      await recordCodeTask(ownClient, temporal);
      await recordNamedCodeTask(ownClient, temporal);
    });
    if (!isRecorded('election-asleep')) {
      const sleepy = await CadreWorker.create({ connection, cadre: 'sleepy', agents, artifacts });
      await sleepy.runUntil(() => recordSleep(temporal, 'sleepy'));
    }
    const pooled = [
      defineAgent({
        name: 'far',
        description: 'far',
        input: z.unknown(),
        output: z.unknown(),
        pool: 'far',
        policy: { heartbeatTimeout: 3000 },
        act: () => 'done',
      }),
    ];
    const serving = (roles, serve) =>
      CadreWorker.create({ connection, cadre: 'missed', agents: pooled, artifacts, roles, serve });
    await recordMissedRetries(new CadreClient(temporal, { cadre: 'missed', artifacts }), temporal, serving);
    const hooks = { onQuestion() {}, onEnd() {}, onTurnEnd() {} };
    const hooked = await CadreWorker.create({ connection, cadre: 'hooked', agents, artifacts, ...hooks });
    await hooked.runUntil(async () => {
      const hookedClient = new CadreClient(temporal, { cadre: 'hooked', artifacts });
      await recordHooks(hookedClient, temporal);
      await recordTurnHook(hookedClient, temporal);
    });
    const secret = {
      cadre: 'secret',
      artifacts,
      encryptionKeys: () => `key:${Buffer.alloc(32).toString('base64')}`,
    };
    const encrypting = await CadreWorker.create({ connection, agents, tasks: [section, ...runs], ...secret });
    const secretClient = await CadreClient.connect({ address: server.address, ...secret });
    await encrypting.runUntil(() => recordOpaqueIds(secretClient));
    await secretClient.close();
  } finally {
    await connection.close();
    await temporal.connection.close();
    await server.stop();
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Records a saga that starts both hooks, and the workflow of its last hook. */
async function recordHooks(client, temporal) {
  if (isRecorded('hooked')) return;
  const task = await client.startSaga({ name: 'hooked', steps: [{ id: 'a', agent: 'echo', approval: {} }] });
  while ((await task.describe()).state.steps.a?.kind !== 'awaitingApproval')
    await new Promise((resolve) => setTimeout(resolve, 50));
  await task.answer('a', 'yes', { hash: (await task.question('a')).hash });
  await task.result();
  const history = await temporal.workflow.getHandle(task.id).fetchHistory();
  write('hooked', history);
  const children = history.events.flatMap(
    (event) => event.childWorkflowExecutionStartedEventAttributes ?? [],
  );
  const hook = temporal.workflow.getHandle(children.at(-1).workflowExecution.workflowId);
  await hook.result();
  write('hook', await hook.fetchHistory());
}

/** Records the workflow of `onTurnEnd`. */
async function recordTurnHook(client, temporal) {
  if (isRecorded('turn-hook')) return;
  const turn = await client.thread('hooked', { agent: 'echo' }).send('hello');
  await turn.result();
  const hook = temporal.workflow.getHandle(`cadreHook.${turn.id}`);
  await hook.result();
  write('turn-hook', await hook.fetchHistory());
}

/** Records a step whose attempts all go to polls that never answer, as those of a frozen worker do. */
async function recordMissedRetries(client, temporal, serving) {
  const id = 'retries-missed';
  if (isRecorded(id)) return;
  const { poolQueue } = require('../dist/core/naming/names');
  await (await serving(['leader', 'workflows'], undefined)).runUntil(async () => {
    const steps = [{ id: 'a', agent: 'far', instruction: 'do it' }];
    const task = await client.start({ goal: 'miss retries', plan: { steps } }, { id });
    const poll = {
      namespace: temporal.options.namespace,
      taskQueue: { name: poolQueue(client.cadre, 'far') },
    };
    for (let taken = 0; taken < 3; taken += 1)
      await temporal.withDeadline(Date.now() + 70_000, () =>
        temporal.workflowService.pollActivityTaskQueue({ ...poll, identity: 'frozen' }),
      );
    await (await serving(['agents'], ['far'])).runUntil(() => writeRuns(task, temporal, id));
  });
}

/** Records an agent that refuses a second value for the same write of a replica. */
async function recordConflict(client, temporal) {
  if (isRecorded('agent-conflict')) return;
  const { agentId, taskQueue } = require('../dist/core/naming/names');
  const { TemporalReplicas } = require('../dist/client/crdt/temporal-replicas');
  const { Replica } = require('../dist/knowledge');
  const member = 'archivist';
  const agent = await temporal.workflow.start('agent', {
    workflowId: agentId('conflict', member),
    taskQueue: taskQueue(client.cadre),
    args: [{ cadre: 'conflict', member, seeds: [] }],
  });
  const replicas = new TemporalReplicas(temporal, 'conflict');
  const laptop = Replica.create('laptop');
  laptop.knowledge.set('notes').add('first');
  const other = JSON.parse(JSON.stringify(laptop.delta()).replaceAll('first', 'second'));
  for (const delta of [laptop.delta(), other]) await replicas.tell(member, laptop.id, laptop.seen, delta);
  while (!(await replicas.report(member))?.refused) await new Promise((resolve) => setTimeout(resolve, 50));
  write('agent-conflict', await agent.fetchHistory());
}

function isRecorded(shape) {
  const recorded = existsSync(join(FOLDER, `${shape}.json`)) && !process.argv.includes('--again');
  if (recorded) console.log(`${shape}: there is one already (--again replaces it; not after a release)`);
  return recorded;
}

async function record(client, temporal, shape, input) {
  if (isRecorded(shape)) return;
  const task = await client.start(input, { id: shape });
  if (shape === 'run-asked') for (const step of ['ask', 'echo', 'delegator.asker']) await sayYes(task, step);
  if (shape === 'cancelled') {
    while ((await task.describe()).pending.every(({ kind }) => kind !== 'started'))
      await new Promise((resolve) => setTimeout(resolve, 50));
    await task.cancel();
  }
  if (shape === 'asked' || shape === 'run-approval-carried') {
    const runs = new Set();
    while (runs.size < 2) {
      for await (const { runId } of task.events()) runs.add(runId);
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
    await task.answer('a', 'yes', { hash: (await task.question('a')).hash, by: 'somebody', note: 'a note' });
  }
  if (shape === 'run-message') {
    while ((await task.describe()).state.steps.receive === undefined)
      await new Promise((resolve) => setTimeout(resolve, 50));
    await task.send('signed', 7, { id: 'invalid' });
    await task.send('signed', 'yes', { id: 'valid' });
  }
  if (shape === 'compensated') {
    while ((await task.describe()).state.phase.kind !== 'needsAttention')
      await new Promise((resolve) => setTimeout(resolve, 50));
    await task.resolve('b', 'retry');
    while ((await task.describe()).state.phase.kind !== 'needsAttention')
      await new Promise((resolve) => setTimeout(resolve, 50));
    await task.resolve('b', 'skip', 'undone by hand');
  }
  await writeRuns(task, temporal, shape);
}

/** Waits for the question or approval of a step, and answers it. */
async function sayYes(task, step) {
  for (;;) {
    const question = await task.question(step).catch(() => undefined);
    if (question !== undefined) return task.answer(step, 'yes', { hash: question.hash });
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}

/** Waits for a task to end and writes the history of each of its runs. */
async function writeRuns(task, temporal, shape) {
  await task.result().catch(() => undefined);
  const runs = new Set();
  for await (const { runId } of task.events()) runs.add(runId);
  for (const [index, runId] of [...runs].entries()) {
    const name = index === 0 ? shape : `${shape}-${index + 1}`;
    write(name, await temporal.workflow.getHandle(task.id, runId).fetchHistory());
  }
}

async function recordSaga(client, temporal, shape, { input, persons }) {
  if (isRecorded(shape)) return;
  const task = await client.startSaga(input, { id: shape });
  await attend(task, persons);
  await writeRuns(task, temporal, shape);
  if (input.lock === undefined) return;
  const { lockId } = require('../dist/core/naming/names');
  write('lock', await temporal.workflow.getHandle(lockId(client.cadre, input.lock)).fetchHistory());
}

/** Answers the questions of a task in the order of `persons`. */
async function attend(task, persons) {
  for (const said of persons) {
    const waits = async () => {
      const { state } = await task.describe();
      return ['awaitingApproval', 'needsAttention'].includes(state.phase.kind) ? state : undefined;
    };
    let state = await waits();
    for (; state === undefined; state = await waits())
      await new Promise((resolve) => setTimeout(resolve, 50));
    const { kind, step } = state.phase;
    if (kind === 'needsAttention') await task.resolve(step, said, 'a note');
    else await task.answer(step, said, { hash: state.steps[step].hash, note: 'a note' });
  }
}

/** Records the workflow that resumes a terminated saga. */
async function recordResumed(client, temporal) {
  if (isRecorded('saga-resumed')) return;
  const steps = [
    { id: 'a', agent: 'undoable' },
    { id: 'b', agent: 'undoable', policy: { startToClose: 1000 } },
    { id: 'c', agent: 'slow', policy: { startToClose: 1000 } },
  ];
  const task = await client.startSaga({ name: 'terminated', steps }, { id: 'saga-terminated' });
  while ((await task.describe()).state.steps.c.kind !== 'scheduled')
    await new Promise((resolve) => setTimeout(resolve, 50));
  await temporal.workflow.getHandle(task.id).terminate('to record it');
  await writeRuns(await client.resumeSaga(task.id), temporal, 'saga-resumed');
}

/** Records a fork that gives a failed step to an agent that was not in the plan. */
async function recordForked(client, temporal) {
  if (isRecorded('forked')) return;
  const steps = [
    { id: 'a', agent: 'echo', instruction: 'say it' },
    { id: 'b', agent: 'broken', instruction: 'count it', needs: ['a'] },
  ];
  const task = await client.start({ goal: 'to be forked', plan: { steps } }, { id: 'to-be-forked' });
  await task.result().catch(() => undefined);
  let number = 0;
  for await (const event of task.events()) if (event.type === 'stepCompleted') ({ number } = event);
  const { id } = await client.fork(task.id, { at: { number }, overrides: { 'steps.b.agent': 'undoable' } });
  await writeRuns(client.task(id), temporal, 'forked');
}

/** Records a batch whose calls of models have a cost. */
async function recordBatch(client, temporal) {
  if (isRecorded('batch')) return;
  const rows = Array.from({ length: 501 }, (_, n) => ({ n }));
  const batch = await client.batch({ task: 'count', rows, id: 'batch', atOnce: 100 });
  for await (const { kind } of batch) if (kind !== 'completed') throw new Error('A row failed');
  write('batch', await temporal.workflow.getHandle('batch').fetchHistory());
}

/** Records batches that complete with a failed row, retry it, are cancelled, and reach their budget. */
async function recordBatchEnds(client, temporal) {
  if (isRecorded('batch-completed')) return;
  const firstRange = Array.from({ length: 500 }, () => ({ names: ['echo'] }));
  const start = (id, last, more) =>
    client.batch({ task: 'chain', rows: [...firstRange, ...last], id, ...more });
  const writeEnded = async ({ id }, name = id) => {
    const handle = temporal.workflow.getHandle(id);
    await handle.result().catch(() => undefined);
    write(name, await handle.fetchHistory());
  };
  const mixed = [{ names: ['broken'] }, { names: ['caller'] }, { names: ['echo'], approve: 0 }];
  await writeEnded(await start('batch-completed', mixed));
  await writeEnded(await start('batch-completed', mixed, { retryFailed: true }), 'batch-retried');
  const cancelled = await start('batch-cancelled', [{ names: ['undoable', 'slow'] }]);
  while ((await cancelled.row(1)) === undefined) await new Promise((resolve) => setTimeout(resolve, 50));
  await cancelled.cancel();
  await writeEnded(cancelled);
  const costly = [{ names: ['caller', 'caller', 'caller'] }];
  await writeEnded(await start('batch-budget', costly, { atOnce: 25, budget: { calls: 2 } }));
}

/** Records the first two runs of the task that continues a row. */
async function recordRow(client, temporal, shape, { input, persons = [] }) {
  if (isRecorded(shape)) return;
  await client.batch({ task: 'chain', rows: [input], id: shape, budget: { calls: 10 } });
  await temporal.workflow.getHandle(shape).result();
  const id = `${shape}.row-1`;
  await attend(client.task(id), persons);
  const latest = temporal.workflow.getHandle(id);
  const [started] = (await latest.fetchHistory()).events;
  let runId = started.workflowExecutionStartedEventAttributes.firstExecutionRunId;
  for (const name of [shape, `${shape}-2`]) {
    const run = temporal.workflow.getHandle(id, runId, { followRuns: false });
    await run.result().catch(() => undefined);
    const history = await run.fetchHistory();
    write(name, history);
    runId = history.events.at(-1).workflowExecutionContinuedAsNewEventAttributes?.newExecutionRunId;
    if (runId === undefined) return;
  }
  await latest.terminate('to record it');
}

/** Records a batch that waits for the tasks of its rows, and these tasks: one is approved, and one is undone. */
async function recordBatchWithTasks(client, temporal) {
  const id = 'batch-waited';
  if (isRecorded(id)) return;
  const rows = [{ names: ['caller', 'echo'], approve: 1 }, { names: ['stuck', 'broken', 'echo'] }];
  await client.batch({ task: 'chain', rows, id, budget: { calls: 10 }, tenant: 'acme' });
  const [waiting, failed] = [1, 2].map((row) => client.task(`${id}.row-${row}`));
  await sayYes(waiting, 'echo');
  while ((await failed.describe().catch(() => undefined)) === undefined)
    await new Promise((resolve) => setTimeout(resolve, 50));
  await attend(failed, ['skip']);
  await writeRuns(waiting, temporal, 'row-waited');
  await writeRuns(failed, temporal, 'row-undone');
  await temporal.workflow.getHandle(id).result();
  write(id, await temporal.workflow.getHandle(id).fetchHistory());
}

/** Records a batch that pauses at its limit, continues and is cancelled, and then undoes its half-done row. */
async function recordBatchStops(client, temporal) {
  if (isRecorded('batch-paused')) return;
  const rows = [{ names: ['echo'] }, { names: ['undoable', 'slow'] }];
  const options = { task: 'chain', rows, id: 'batch-stops' };
  const writeEnded = async (name) => {
    const handle = temporal.workflow.getHandle(options.id);
    await handle.result().catch(() => undefined);
    write(name, await handle.fetchHistory());
  };
  await client.batch({ ...options, limit: 1 });
  await writeEnded('batch-paused');
  const batch = await client.batch(options);
  while ((await batch.halfDone()).length === 0) await new Promise((resolve) => setTimeout(resolve, 50));
  await batch.cancel();
  await writeEnded('batch-stopped');
  await batch.cancel({ undo: true });
  await writeEnded('batch-undone');
}

/**
 * Records tasks with a `map`, and their children: one completes, one fails afterwards, and one is cancelled while a
 * row runs.
 */
async function recordMaps(client, temporal) {
  const rows = [{ names: ['caller', 'undoable'] }, { names: ['undoable', 'broken'] }];
  const shapes = {
    map: { rows, last: 'echo' },
    'map-undone': { rows, last: 'broken' },
    'map-cancelled': { rows: [{ names: ['undoable'] }, { names: ['undoable', 'slow'] }], last: 'echo' },
  };
  const { mapBatchId } = require('../dist/core/delegation/map');
  for (const [shape, input] of Object.entries(shapes)) {
    if (isRecorded(shape)) continue;
    const task = await client.start('mapping', input, { id: shape, budget: { calls: 10 } });
    const batch = mapBatchId({ task: 'chain' }, { root: (await task.describe()).state.root, step: 'map' });
    if (shape === 'map-cancelled') {
      while (!(await (await client.openBatch(batch))?.halfDone())?.some(({ row }) => row === 2))
        await new Promise((resolve) => setTimeout(resolve, 50));
      await task.cancel();
    }
    await writeRuns(task, temporal, shape);
    const children = await readChildren(temporal, await temporal.workflow.getHandle(task.id).fetchHistory());
    for (const [index, history] of children.entries()) write(`${shape}-child-${index + 1}`, history);
    if (shape !== 'map-undone') continue;
    write('map-row-undone', await temporal.workflow.getHandle(`${batch}.row-1.resume`).fetchHistory());
  }
}

/** Returns the histories of all descendants of a workflow, each before its own children. */
async function readChildren(temporal, { events }) {
  const histories = [];
  for (const event of events) {
    const { workflowId, runId } = event.childWorkflowExecutionStartedEventAttributes?.workflowExecution ?? {};
    if (workflowId === undefined) continue;
    const history = await temporal.workflow.getHandle(workflowId, runId).fetchHistory();
    histories.push(history, ...(await readChildren(temporal, history)));
  }
  return histories;
}

/** Records a queue and its tasks: a holder that is undone, a waiter that is cancelled, and one that gets its turn. */
async function recordQueue(client, temporal) {
  if (isRecorded('queue')) return;
  const { queueId } = require('../dist/core/task/queue');
  const enqueue = async (id, name) => {
    const task = await client.start('queued', name, { id });
    for await (const { type } of task.events({ follow: true })) if (type.endsWith('queued')) break;
    return task;
  };
  const holder = await enqueue('queue-held', 'slow');
  const left = await enqueue('queue-left', 'echo');
  const waiter = await enqueue('queue-waited', 'echo');
  const { key } = (await holder.describe()).state.queue;
  while ((await holder.describe()).state.steps.slow === undefined)
    await new Promise((resolve) => setTimeout(resolve, 50));
  for (const task of [left, holder]) {
    await task.cancel();
    await writeRuns(task, temporal, task.id);
  }
  await writeRuns(waiter, temporal, waiter.id);
  const queue = temporal.workflow.getHandle(queueId(client.cadre, key));
  await queue.result();
  write('queue', await queue.fetchHistory());
}

/** Records a task whose worker encrypts, so that its ids are hashed. The payloads are stored decrypted. */
async function recordOpaqueIds(client) {
  const id = 'opaque-ids';
  if (isRecorded(id)) return;
  await (await client.start('run-calls', {}, { id, tenant: 'acme' })).result();
  const history = await client.temporal.workflow.getHandle(id).fetchHistory();
  const codecs = client.temporal.options.loadedDataConverter.payloadCodecs.toReversed();
  const decrypt = async (node) => {
    if (typeof node !== 'object' || node === null || ArrayBuffer.isView(node)) return;
    if (node.metadata?.encoding === undefined) for (const child of Object.values(node)) await decrypt(child);
    else for (const codec of codecs) Object.assign(node, ...(await codec.decode([node])));
  };
  await decrypt(history);
  write(id, history);
}

/** Records a task in workflow code that starts by its name, and continues as its workflow with its settings. */
async function recordNamedCodeTask(client, temporal) {
  const id = 'own-saga-named';
  if (isRecorded(id)) return;
  const settings = { budget: { calls: 5, wallTime: '1h' }, context: { user: 'ada' }, tenant: 'acme' };
  await (await client.start('counted', { count: 2 }, { id, ...settings })).result();
  const last = await temporal.workflow.getHandle(id).fetchHistory();
  const { firstExecutionRunId } = last.events[0].workflowExecutionStartedEventAttributes;
  write(id, await temporal.workflow.getHandle(id, firstExecutionRunId).fetchHistory());
  write(`${id}-2`, last);
}

/** Records a task in workflow code, started as `cadre run NAME` starts it. */
async function recordCodeTask(client, temporal) {
  const id = 'own-saga-task';
  if (isRecorded(id)) return;
  await writeRuns(await client.startWorkflow('rounds', { count: 3 }, { id }), temporal, id);
}

/** Records a saga in workflow code, over two runs. */
async function recordOwn(client, temporal, shape) {
  if (isRecorded(shape)) return;
  const { workflowId } = await temporal.workflow.start('own', {
    workflowId: shape,
    taskQueue: client.cadre,
    args: [{}],
  });
  const task = client.task(workflowId);
  await attend(task, ['yes']);
  await writeRuns(task, temporal, shape);
}

/** Records a breaker whose timers say that it is open, then isolated. */
async function recordLabelledBreaker(client, temporal) {
  if (isRecorded('breaker-labelled')) return;
  for (const how of ['trip', 'isolate', 'release', 'trip']) await client.breakers.operate('labelled', how);
  const { breakerId } = require('../dist/core/naming/names');
  write(
    'breaker-labelled',
    await temporal.workflow.getHandle(breakerId(client.cadre, 'labelled')).fetchHistory(),
  );
}

/**
 * Records a breaker that opens, fails a probe, passes a probe, and is tripped, isolated and released. Also
 * records a breaker that continues from an earlier run.
 */
async function recordBreaker(client, temporal) {
  if (isRecorded('breaker')) return;
  const key = 'guarded';
  if ((await client.breakers.read(key)).opened === 0) {
    await (
      await client.start({ goal: 'open it', plan: { steps: [{ id: 'b', agent: key, instruction: 'b' }] } })
    ).result();
  }
  for (const how of ['trip', 'isolate', 'release', 'trip', 'reset'])
    await client.breakers.operate(key, how, { note: 'a note' });
  const { breakerId, breakersQueue } = require('../dist/core/naming/names');
  const id = breakerId(client.cadre, key);
  write('breaker', await temporal.workflow.getHandle(id).fetchHistory());
  const { state } = await client.breakers.read(key);
  const origin = { kind: 'continuedAsNew', workflowId: id, runId: 'the first' };
  const resumed = await temporal.workflow.start('breaker', {
    workflowId: breakerId(client.cadre, 'resumed'),
    taskQueue: breakersQueue(client.cadre),
    args: [{ snapshot: { key: 'resumed', state }, origin, overrides: {} }],
  });
  await client.breakers.operate('resumed', 'trip', { note: 'a note' });
  write('breaker-resumed', await resumed.fetchHistory());
}

/** Records the throttle of the shape `throttled`. */
async function recordThrottle(client, temporal) {
  if (isRecorded('throttle')) return;
  const { throttleId } = require('../dist/core/naming/names');
  write('throttle', await temporal.workflow.getHandle(throttleId(client.cadre, 'limited')).fetchHistory());
}

/**
 * Records a throttle whose backlog has two tenants. `throttle-oldest-first` has the same reports, and was recorded
 * with the workflow of 0.3.0.
 */
async function recordTenants(client, temporal, shape) {
  if (isRecorded(shape)) return;
  const { throttleId } = require('../dist/core/naming/names');
  const { reportToThrottle } = require('../dist/features/throttle/client/report-to-throttle');
  const { workflowId } = await temporal.workflow.start('sleeper', { workflowId: shape, taskQueue: 'none' });
  const claim = (id, tenant, throttled) => ({
    id,
    tenant,
    throttled,
    atOnce: 1,
    patience: 0,
    address: { workflowId, step: id },
  });
  const reports = [
    [
      { id: 'first', tenant: 'big', atOnce: 1, ran: 60_000 },
      claim('big1', 'big', 9),
      claim('big2', 'big', 8),
    ],
    [{ id: 'first', tenant: 'big', atOnce: 1, ran: 60_000 }, claim('small', 'small', 0)],
    [{ id: 'first', ended: true, calledAgo: 0, ran: 60_000 }],
    [claim('big1', 'big', 10)],
    // Only a throttle with turns gives this step the permit, and wakes no other.
    [{ id: 'big1', ended: true, calledAgo: 0, ran: 60_000 }, claim('small', 'small', 1)],
  ];
  for (const [turn, claims] of reports.entries())
    await reportToThrottle(temporal, client.cadre, shape, { worker: 'a', turn, claims });
  write(shape, await temporal.workflow.getHandle(throttleId(client.cadre, shape)).fetchHistory());
}

/**
 * Records a task that reaches its budget, the same task with a higher budget, and its account. Also records
 * an account that continues from an earlier run.
 */
async function recordBudget(client, temporal) {
  if (isRecorded('budget')) return;
  const { budgetId, taskQueue } = require('../dist/core/naming/names');
  const plan = {
    steps: [
      { id: 'a', agent: 'echo', instruction: 'say it', input: 1 },
      { id: 'b', agent: 'echo', instruction: 'say it', input: 2, needs: ['a'] },
    ],
  };
  const budget = { steps: 1, calls: 3, wallTime: '1h' };
  const task = await client.start({ goal: 'to reach its budget', plan, budget }, { id: 'budget-reached' });
  await writeRuns(task, temporal, 'budget-reached');
  await writeRuns(await task.resume({ budget: { steps: 2 } }), temporal, 'budget-raised');
  const [{ account }] = (await task.describe()).state.budget.lines;
  write('budget', await temporal.workflow.getHandle(budgetId(client.cadre, account)).fetchHistory());
  const { state } = await client.budgets.read(account);
  const id = budgetId(client.cadre, 'agent.resumed');
  const origin = { kind: 'continuedAsNew', workflowId: id, runId: 'the first' };
  const resumed = await temporal.workflow.start('budget', {
    workflowId: id,
    taskQueue: taskQueue(client.cadre),
    args: [{ snapshot: { ...state, account: 'agent.resumed' }, origin, overrides: {} }],
  });
  const amount = { tokens: 5, microUsd: 1, calls: 1, steps: 0 };
  const operations = [
    { do: 'reserve', id: 'a', amount },
    { do: 'settle', id: 'a', amount },
    { do: 'reserve', id: 'b', amount: { ...amount, calls: 9 } },
  ];
  const message = { worker: 'a worker', turn: 1, limits: { calls: 3 }, revision: 2, operations };
  await resumed.executeUpdate('exchange', { args: [message] });
  write('budget-resumed', await resumed.fetchHistory());
}

/** Records an account that loads its stored usage, and closes again when it is idle. Takes two minutes. */
async function recordReopenedBudget(client, temporal) {
  if (isRecorded('budget-reopened')) return;
  const plan = {
    steps: [
      { id: 'a', agent: 'echo', instruction: 'say it', input: 1 },
      { id: 'b', agent: 'echo', instruction: 'say it', input: 2, needs: ['a'] },
    ],
  };
  const task = await client.start({ goal: 'to reopen its budget', plan, budget: { steps: 1 } });
  await task.result().catch(() => undefined);
  const [{ account }] = (await task.describe()).state.budget.lines;
  const handle = temporal.workflow.getHandle((await client.budgets.read(account)).workflow);
  await handle.cancel();
  await handle.result();
  await (await task.resume({ budget: { steps: 2 } })).result();
  await handle.result();
  write('budget-reopened', await handle.fetchHistory());
}

/**
 * Records an agent's replica that receives messages from a task, from other replicas and from a replica that
 * is then terminated. Some messages are refused. Also records a replica that leaves.
 */
async function recordAgents(client, temporal) {
  if (isRecorded('agent')) return;
  const { agentId, taskQueue } = require('../dist/core/naming/names');
  const { readFacts } = require('../dist/client/event-log/history-reader');
  const until = async (isSo) => {
    while (!(await isSo())) await new Promise((resolve) => setTimeout(resolve, 50));
  };
  const research = temporal.workflow.getHandle(agentId(client.cadre, 'research'));
  const knows = async (member) => (await research.query('agent')).members.includes(member);
  await (await client.start({ goal: 'How long are backups kept?', docs: 'examples/handbook' })).result();
  const ghost = await temporal.workflow.start('agent', {
    workflowId: agentId(client.cadre, 'ghost'),
    taskQueue: taskQueue(client.cadre),
    args: [{ cadre: client.cadre, member: 'ghost', seeds: ['research'] }],
  });
  await until(() => knows('ghost'));
  await ghost.terminate('to record it');
  const operations = [
    { type: 'pnCounter', name: 'count', by: -2 },
    { type: 'orMap', name: 'map', set: '__proto__', value: 1 },
    { type: 'lwwRegister', name: 'register', assign: null, term: 7 },
    { type: 'appendLog', name: 'log', append: [] },
  ];
  const remember = { version: 1, id: 'by hand', task: 'by hand', decisions: [], operations };
  await research.signal('remember', remember);
  await research.signal('remember', remember);
  await research.signal('remember', { ...remember, version: 99 });
  await research.signal('gossip', 'no gossip');
  await research.signal('gossip', { version: 1, cadre: 'another', from: 'x', seen: {}, asks: true });
  await until(async () => !(await knows('ghost')));
  await client.agents.leave('writer');
  const writer = temporal.workflow.getHandle(agentId(client.cadre, 'writer'));
  await writer.result();
  await until(async () => !(await knows('writer')));
  write('agent-left', await writer.fetchHistory());
  const runs = new Set();
  for await (const { runId } of readFacts(temporal, research.workflowId)) runs.add(runId);
  for (const [index, runId] of [...runs].entries()) {
    const name = index === 0 ? 'agent' : `agent-${index + 1}`;
    write(name, await temporal.workflow.getHandle(research.workflowId, runId).fetchHistory());
  }
}

/**
 * Records the election behind all these tasks, with a resigned term. Also records an election that continues
 * from an earlier run.
 */
async function recordElection(client, temporal) {
  const { electionId, taskQueue } = require('../dist/core/naming/names');
  const id = electionId(client.cadre);
  if (existsSync(join(FOLDER, 'election.json')) && !process.argv.includes('--again')) return;
  const { term } = await client.leader.resign();
  while ((await client.leader.read()).term === term || (await client.leader.read()).leader === undefined)
    await new Promise((resolve) => setTimeout(resolve, 50));
  const election = temporal.workflow.getHandle(id);
  write('election', await election.fetchHistory());
  const snapshot = await election.query('leader');
  const origin = { kind: 'continuedAsNew', workflowId: id, runId: (await election.describe()).runId };
  const resumed = await temporal.workflow.start('election', {
    workflowId: 'resumed.election',
    taskQueue: taskQueue(client.cadre),
    args: [{ snapshot, origin, overrides: {} }],
  });
  while ((await resumed.query('leader')).term === snapshot.term)
    await new Promise((resolve) => setTimeout(resolve, 50));
  await resumed.cancel();
  await resumed.result().catch(() => undefined);
  write('election-resumed', await resumed.fetchHistory());
}

/** Records an election whose leader is idle. It takes 30 s. */
async function recordSleep(temporal, cadre) {
  const { ensureElection } = require('../dist/client/election/ensure-election');
  const { electionId } = require('../dist/core/naming/names');
  await ensureElection(temporal, cadre);
  const election = temporal.workflow.getHandle(electionId(cadre));
  await election.result();
  write('election-asleep', await election.fetchHistory());
}

/** Records turns that begin and end themselves, and the workflow that starts the queued one. */
async function recordDirectTurns(client, temporal) {
  if (isRecorded('next-turn')) return;
  const { threadKey, nextTurnWorkflowId } = require('../dist/core/thread/turn');
  const asking = await client.thread('direct', { agent: 'asker' }).send('one');
  const queued = await client.thread('direct', { agent: 'echo' }).send('two');
  await asking.cancel();
  await queued.result();
  const key = threadKey(temporal.options.namespace, client.cadre, 'direct');
  const ids = {
    'turn-cancelled': asking.id,
    'turn-direct': queued.id,
    'next-turn': nextTurnWorkflowId(client.cadre, key),
  };
  for (const [name, id] of Object.entries(ids))
    write(name, await temporal.workflow.getHandle(id).fetchHistory());
}

/** Records the task of a turn. Its worker plans it without the leader's queue. */
async function recordTurn(client, temporal) {
  if (isRecorded('turn')) return;
  const thread = client.thread('turns', { agent: 'echo' });
  await (await thread.send('waits for the election')).result();
  const turn = await thread.send('two');
  await turn.result();
  write('turn', await temporal.workflow.getHandle(turn.id).fetchHistory());
}

/** Records a stopped turn that leaves its thread while a compensation waits for a person. */
async function recordStoppedUndo(client, temporal) {
  if (isRecorded('turn-left')) return;
  const turn = await client.thread('left', { agent: 'wedged' }).send('one');
  for await (const { type } of turn.events({ follow: true })) if (type === 'compensationFailed') break;
  await turn.cancel();
  await (await client.thread('left', { agent: 'echo' }).send('two')).result();
  await turn.resolve('answer', 'skip');
  await Promise.allSettled([turn.result()]);
  write('turn-left', await temporal.workflow.getHandle(turn.id).fetchHistory());
}

/** Records a turn that is dismissed after two completed calls, while a delegate waits for an approval. */
async function recordDismissal(client, temporal) {
  if (isRecorded('turn-dismissed')) return;
  const thread = client.thread('dismissed', { agent: 'delegator' });
  const turn = await thread.send('careful');
  for await (const { type } of turn.events({ follow: true })) if (type === 'approvalRequested') break;
  if (!(await thread.dismiss())) throw new Error('The turn was not dismissed');
  write('turn-dismissed', await temporal.workflow.getHandle(turn.id).fetchHistory());
}

/** Records the undo of a turn, which notifies the thread at its start and at its end. */
async function recordTurnUndo(client, temporal) {
  if (isRecorded('turn-undone')) return;
  const turn = await client.thread('undone', { agent: 'undoable' }).send('one');
  await turn.result();
  const undo = await turn.undo();
  await undo.result();
  write('turn-undone', await temporal.workflow.getHandle(undo.id).fetchHistory());
}

/** Records the workflow of an undo by selection. */
async function recordSelectionUndo(client, temporal) {
  if (isRecorded('undo-selection')) return;
  const selection = { tenant: 'recalled' };
  const saga = { name: 'recalled', steps: [{ id: 'a', agent: 'undoable', input: 1 }] };
  await (await client.startSaga(saga, selection)).result();
  let preview;
  do preview = await client.previewUndo(selection);
  while (preview.runs.length === 0);
  await (await client.undo(selection, { token: preview.token })).result();
  write('undo-selection', await temporal.workflow.getHandle(preview.id).fetchHistory());
}

/** Records a save under a lock, its undo, and the replica that applies both. */
async function recordSaves(client, temporal) {
  if (isRecorded('saves')) return;
  const { agentId } = require('../dist/core/naming/names');
  const saga = { name: 'saves', lock: 'saves', steps: [{ id: 'a', agent: 'learner', input: 1 }] };
  const task = await client.startSaga(saga, { id: 'saves', context: { user: 'bob' } });
  await writeRuns(task, temporal, 'saves');
  await writeRuns(await task.undo(), temporal, 'saves-undone');
  write('agent-saves', await temporal.workflow.getHandle(agentId(client.cadre, 'learner')).fetchHistory());
}

function write(name, history) {
  writeFileSync(join(FOLDER, `${name}.json`), toJson(history));
  console.log(`${name}: ${history.events.length} events`);
}

/**
 * Returns a history as JSON, without data of this machine: worker identities, and stack traces with local
 * paths.
 */
function toJson(history) {
  const { historyToJSON } = require('@temporalio/common/lib/proto-utils');
  const scrub = (key, value) => {
    if (key === 'stackTrace') return '';
    // Replace worker identities and the sticky queues that are named after them.
    return typeof value === 'string' && /^\d+@/.test(value) ? 'worker' : value;
  };
  return `${JSON.stringify(JSON.parse(historyToJSON(history)), scrub, 1)}\n`;
}

main().catch((error) => {
  console.error(error);
  process.exitCode = 1;
});
