// Who shares a board, and whose notes count. A new way to run or end a step adds a row to one of the tables.
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import type { CadreClient } from '../../../src/assembly/cadre-client';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import { agent, step } from '../../support/agents';
import { until } from '../../support/cli';
import { Gates } from '../../support/gates';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { RUNNERS, runBatch } from './runners';
import * as team from './team';
import { QUICK_RETRY, READ, TEAM, acting, fail, hang, main, posting } from './team';
import { type Context, readValues, replying, running, saying, undoable, use, worker } from './team';

let cadre: ServerCadre;
let client: CadreClient;
/** The planner's results of {@link tryBoard}, by task. */
const ofLeader = new Map<string, unknown>();

beforeAll(async () => {
  const planner = agent('planner', async (_input, context) => {
    ofLeader.set(context.task, await tryBoard(context));
    return { steps: [step('read', 'worker', { input: READ })] };
  });
  const options = { tasks: TEAM.tasks, workflowsPath: join(__dirname, 'workflows.ts') };
  cadre = await startServerCadre([...TEAM.agents, planner], { ...options, leadership: 'server' });
  ({ client } = cadre);
});
afterAll(() => cadre.close());

/** Returns the types of the errors of `post` and `read`. */
async function tryBoard({ board }: Context): Promise<string> {
  const results = await Promise.allSettled([board.post('refused'), board.read()]);
  return results.map((one) => (one.status === 'rejected' ? one.reason.type : 'allowed')).join();
}

const REFUSED = 'CallInvalid,CallInvalid';
const REFUSAL = { kind: 'error', status: 400, message: 'The request is invalid' } as const;
const TRY = acting(tryBoard);
const ignore = (): null => null;
const runTool = (key: string) => use('run', { key });

/** Returns the input of the task `main`. */
type Scenario = () => string;

/** Returns a task that runs `work`, ignores its failure, and returns the notes that then count. */
function readingAfter(work: team.Run): string {
  return running(async (context) => {
    await Promise.resolve(work(context)).catch(ignore);
    return context.call(worker, READ);
  });
}

const calling = (who: typeof worker, input: string, options = {}): string =>
  readingAfter(({ call }) => call(who, input, options));
const inTask = (input: string): string => readingAfter(({ call }) => call(main, input));
const delegating = (who: typeof worker, input: string, end: team.Act = ignore): string =>
  posting('caller', async (context, name) => {
    await context.call(who, input);
    return end(context, name);
  });

const SCOPE: Record<string, [Scenario, unknown]> = {
  'a later step reads the note, its agent and its step': [
    () => {
      const [post, read] = [posting({ open: false }), acting(({ board }) => board.read())];
      return running(async ({ call }) => (await call(worker, post, { id: 'port' }), call(worker, read)));
    },
    [{ value: { open: false }, agent: 'worker', step: 'port' }],
  ],
  'a step reads the note of one that still runs': [
    () => {
      const gates = new Gates();
      const post = posting('early', () => (gates.open('posted'), gates.pass('read')));
      const read = acting(async (context) => {
        await gates.pass('posted');
        return readValues(context).finally(() => gates.open('read'));
      });
      return running(async ({ call }) => (await Promise.all([call(worker, read), call(worker, post)]))[0]);
    },
    ['early'],
  ],
  'a delegate shares the board': [
    () => calling(worker, delegating(team.colleague, posting('delegate'))),
    ['caller', 'delegate'],
  ],
  'a called task shares the board': [
    () => {
      const [outer, inner] = [posting('outer'), calling(worker, posting('inner'))];
      return running(async ({ call }) => (await call(worker, outer), call(main, inner)));
    },
    ['outer', 'inner'],
  ],
  'the tools of both sides of a handoff share the board': [
    () => {
      const replies = {
        desk: [runTool(posting('desk')), use('transfer_to_office', {})],
        office: [runTool(posting('office')), 'Done.'],
      };
      const reply = replying(
        ({ system, turn }) => replies[system.includes('are desk') ? 'desk' : 'office'][turn - 1] ?? '',
      );
      return calling(team.desk, reply);
    },
    ['desk', 'office'],
  ],
  'a prompt function reads the board': [
    () => {
      const [post, reply] = [posting('brief'), replying(({ messages }) => messages[0]?.text ?? '')];
      return running(async ({ call }) => {
        await call(worker, post);
        return call(team.briefed, reply);
      });
    },
    expect.stringContaining('Notes: brief'),
  ],
  'a local agent has no board': [() => running(({ call }) => call(team.local, TRY)), REFUSED],
  'a compensation has no board': [
    () => {
      let tried: string | undefined;
      const undo = acting(async (context) => (tried = await tryBoard(context)));
      const [work, report] = [acting(ignore), acting(() => tried)];
      const compensate = { agent: team.colleague, input: () => undo };
      const inner = running(async ({ call }) => (await call(worker, work, { compensate }), fail()));
      return running(async ({ call }) => (await call(main, inner).catch(ignore), call(worker, report)));
    },
    REFUSED,
  ],
};

const postingName = (end: team.Act): string =>
  acting(async (context, name) => {
    await context.board.post(name);
    return end(context, name);
  });

/** Returns a called task in which a step has posted, and still runs when `end` ends the task. */
function leavingBehind(end: team.Act): string {
  const gates = new Gates();
  const loser = posting('loser', (context) => (gates.open('posted'), hang(context)));
  const winner = acting(async (context, name) => {
    await gates.pass('posted');
    await context.board.post('winner');
    return end(context, name);
  });
  return running(({ call }) => Promise.race([call(worker, loser), call(worker, winner)]));
}

const WITHDRAWAL: Record<string, [Scenario, unknown]> = {
  'a failure for good withdraws': [() => calling(worker, posting('failed', fail)), []],
  'a failed attempt does not withdraw': [
    () => {
      const flaky = acting(async ({ board, attempt }) => {
        await board.post(`attempt ${attempt}`);
        if (attempt === 1) throw new Error('Try again');
      });
      return calling(worker, flaky, { policy: QUICK_RETRY });
    },
    ['attempt 1', 'attempt 2'],
  ],
  'a timeout withdraws': [
    () =>
      calling(worker, posting('late', hang), {
        policy: { startToClose: 3000, retry: { maximumAttempts: 1 } },
      }),
    [],
  ],
  'a replacement withdraws': [
    () =>
      calling(
        team.first,
        postingName((_context, name) => (name === 'first' ? fail() : null)),
      ),
    ['second'],
  ],
  "a replacement's equal note counts": [
    () =>
      calling(
        team.first,
        posting('equal', (_context, name) => (name === 'first' ? fail() : null)),
      ),
    ['equal'],
  ],
  'a lost race withdraws': [() => inTask(leavingBehind(ignore)), ['winner']],
  'a cancellation withdraws': [() => inTask(leavingBehind(fail)), []],
  "a caller's failure withdraws the notes of its completed calls": [
    () => calling(worker, delegating(worker, delegating(worker, posting('below')), fail)),
    [],
  ],
  "a delegate's failure leaves its caller's notes": [
    () => {
      const failing = posting('delegate', fail);
      return calling(
        worker,
        posting('caller', ({ call }) => call(worker, failing).catch(ignore)),
      );
    },
    ['caller'],
  ],
  'an undo withdraws': [() => calling(worker, delegating(undoable, posting('undone'), fail)), []],
  'the notes of a call return when a replacement reuses it': [
    () => {
      let runs = 0;
      const post = posting('reused', () => (runs += 1));
      const delegate = use('worker', { input: post });
      const model = replying(({ system, turn, messages }) => {
        if (system.includes('founder')) return turn === 1 ? delegate : REFUSAL;
        const results = messages.filter(({ role }) => role === 'tool').map(({ text }) => text);
        return [runTool(READ), delegate, runTool(READ)][turn - 1] ?? `${results[0]} ${results[2]} ${runs}`;
      });
      return running(({ call }) => call(team.founder, model));
    },
    '[] ["reused"] 1',
  ],
};

describe.each(Object.entries(RUNNERS))('in %s', (_place, run) => {
  test.concurrent.each(Object.entries({ ...SCOPE, ...WITHDRAWAL }))(
    '%s',
    async (_title, [scenario, expected]) => {
      expect({ result: await run(client, 'main', scenario()) }).toMatchObject({ result: expected });
    },
  );

  test.concurrent('the steps of a plan share the board', async () => {
    expect(await run(client, 'planned', posting('planned'))).toEqual(['planned']);
  });
});

describe('scope', () => {
  test.concurrent.each(['a task', 'callTask'] as const)(
    'in %s, each row of a map has its own board',
    async (place) => {
      const post = posting('parent');
      const seen: Record<string, unknown> = {};
      const rows = ['a', 'b'].map((note) =>
        calling(
          worker,
          posting(note, async (context) => (seen[note] = await readValues(context))),
        ),
      );
      const task = readingAfter(async ({ call, map }) => (await call(worker, post), map(main, rows)));
      seen['parent'] = await RUNNERS[place](client, 'main', task);
      expect(seen).toEqual({ a: ['a'], b: ['b'], parent: ['parent'] });
    },
  );

  test.concurrent.each(['a task', 'a row'] as const)('in %s, a voter has no board', async (place) => {
    const vote = running(({ call }) => call([worker, team.colleague], TRY));
    expect(await RUNNERS[place](client, 'main', vote)).toMatchObject({ choice: REFUSED });
  });

  test.concurrent('the steps of a saga share the board', async () => {
    const steps = [
      { id: 'post', agent: 'worker', input: posting('saga') },
      { id: 'read', agent: 'worker', input: READ },
    ];
    const saga = await client.startSaga({ name: 'notes', steps });
    expect(await saga.result()).toMatchObject({ read: ['saga'] });
  });

  test.concurrent('each row of a batch has its own board', async () => {
    const rows = ['a', 'b', 'c'].map((note) => calling(worker, posting(note)));
    expect(await runBatch(client, { task: 'main', rows })).toEqual([['a'], ['b'], ['c']]);
  });

  test.concurrent('a row keeps its board when a question moves it to a task', async () => {
    const post = posting('before', ({ ask }) => ask({ name: 'next', question: 'Continue?' }));
    const id = randomUUID();
    const results = runBatch(client, { id, task: 'main', rows: [calling(worker, post)] });
    await until(async () => (await client.inbox()).some(({ task }) => task.startsWith(id)));
    const item = (await client.inbox()).find(({ task }) => task.startsWith(id));
    const task = client.task(item?.task ?? '');
    const asking = await findStep(task, 'asking');
    await task.answer(asking, 'yes', await task.question(asking));
    await Promise.all([results, task.result()]);
    expect(await task.outputs()).toMatchObject({ 'worker-2': ['before'] });
  });

  test.concurrent('each turn of a chat has its own board', async () => {
    const thread = client.thread(randomUUID(), { agent: 'worker' });
    for (const note of ['one', 'two']) {
      const turn = await thread.send(posting(note, async (context) => String(await readValues(context))));
      expect(await turn.result()).toBe(note);
    }
  });

  test.concurrent('a job has its own board', async () => {
    const seen = new Promise((resolve) => {
      const job = saying(
        runTool(posting('job', async (context) => resolve(await readValues(context)))),
        'Done.',
      );
      const message = saying(runTool(posting('turn')), use('clerk', { input: job }), 'Started.', 'Ended.');
      void client.thread(randomUUID(), { agent: 'lead' }).send(message);
    });
    expect(await seen).toEqual(['job']);
  });

  test.concurrent('a leader agent has no board', async () => {
    const task = await client.start({ goal: 'Read' });
    await task.result();
    expect(ofLeader.get(task.id)).toBe(REFUSED);
  });

  test.concurrent("a user's workflow has no board, and keeps its signal `note` and its query `board`", async () => {
    const options = { workflowId: randomUUID(), taskQueue: client.cadre, args: [TRY] };
    const workflow = await client.temporal.workflow.start('ownBoard', options);
    const note = { id: 'id', step: 'one', agent: 'worker', value: 'own' };
    await workflow.signal('note', note);
    expect(await workflow.result()).toBe(REFUSED);
    expect(await workflow.query('board')).toEqual([note]);
    expect((await client.task(workflow.workflowId).describe()).state.board).toBeUndefined();
  });
});

/** Waits until a step has the state `kind`, and returns its id. */
async function findStep(task: TaskHandle, kind: string): Promise<string> {
  let found: string | undefined;
  await until(async () => {
    const { steps } = (await task.describe()).state;
    found = Object.keys(steps).find((id) => steps[id]?.kind === kind);
    return found !== undefined;
  });
  return found ?? '';
}

describe('withdrawal', () => {
  test.concurrent('a parked step keeps its notes until a person skips it', async () => {
    const gates = new Gates();
    const watch = acting(async (context) => {
      await gates.pass('parked');
      const parked = await readValues(context);
      gates.open('read');
      await gates.pass('skipped');
      return { parked, skipped: await readValues(context) };
    });
    const steps = [
      { ...step('pivot', 'worker', { input: acting(ignore) }), kind: 'pivot' },
      { ...step('stuck', 'worker', { input: posting('stuck', fail), needs: ['pivot'] }), kind: 'retryable' },
      { ...step('watch', 'worker', { input: watch, needs: ['pivot'] }), kind: 'retryable' },
    ] as const;
    const task = await client.start({ goal: 'Park', plan: { steps } });
    const stuck = await findStep(task, 'parked');
    gates.open('parked');
    await gates.pass('read');
    await task.resolve(stuck, 'skip', 'Not needed');
    gates.open('skipped');
    await task.result();
    expect(await task.outputs()).toMatchObject({ watch: { parked: ['stuck'], skipped: [] } });
  });

  test.concurrent("a breaker's fallback withdraws", async () => {
    const outage = postingName((_context, name) => {
      if (name === 'fragile') throw Object.assign(new Error('Overloaded'), { status: 529 });
    });
    expect(await RUNNERS['a task'](client, 'main', calling(team.fragile, outage))).toEqual(['colleague']);
  });

  test.concurrent("a row's retry keeps the notes of kept steps, and withdraws those of undone ones", async () => {
    let tries = 0;
    const [kept, undone] = [posting('kept'), acting(({ board }) => board.post(`undone ${tries}`))];
    const last = posting('last', (context) => (tries === 0 ? fail() : readValues(context)));
    const row = running(async ({ call }) => {
      await call(worker, kept);
      await call(undoable, undone);
      return call(worker, last);
    });
    const batch = { id: randomUUID(), task: 'main', rows: [row] };
    expect(await runBatch(client, batch)).toMatchObject([{ kind: 'failed' }]);
    tries += 1;
    const [notes] = await runBatch(client, { ...batch, retryFailed: true });
    expect((notes as string[]).toSorted()).toEqual(['kept', 'last', 'undone 1']);
  });

  test.concurrent.each(['planned', 'main'])(
    'a corrected row of the task %s has no notes about its earlier input',
    async (task) => {
      const toRow = (input: string): string =>
        task === 'main'
          ? running(async ({ call }) => (await call(worker, input), call(worker, READ)))
          : input;
      const wrong = posting('equal', async ({ board }) => (await board.post('wrong'), fail()));
      const batch = { id: randomUUID(), task };
      expect(await runBatch(client, { ...batch, rows: [toRow(wrong)] })).toMatchObject([{ kind: 'failed' }]);
      const rows = [toRow(posting('equal'))];
      expect(await runBatch(client, { ...batch, rows, update: true })).toEqual([['equal']]);
    },
  );
});
