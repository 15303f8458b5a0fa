// Runs random tasks, and compares the state that the workflow reports with the state from its history. It
// needs a real server, because the time-skipping server fails if an activity is cancelled as it completes.
import { isDeepStrictEqual } from 'node:util';
import { ApplicationFailure } from '@temporalio/common';
import * as fc from 'fast-check';
import { readFacts } from '../../../src/client/event-log/history-reader';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import type { HistoryFact } from '../../../src/core/event-log/history-facts';
import type { AgentStep, Plan, Step } from '../../../src/core/task/plan';
import type { UnwindingOptions } from '../../../src/core/saga/compensation-stack';
import type { TaskEventType } from '../../../src/core/event-log/event';
import { type StepState, type TaskState, isUnwinding, pivotPassed } from '../../../src/core/event-log/state';
import { TaskProjection } from '../../../src/core/event-log/projection';
import { QUORUMS } from '../../../src/core/task/vote';
import { agent, step } from '../../support/agents';
import { cases } from '../../support/size';
import { Random } from '../../support/random';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

const ON_OPEN = {
  guarded: {},
  strict: { onOpen: 'fail' },
  relied: { onOpen: { fallback: 'quick' } },
} as const;
const outages = new Random(7);

/** Fails at every other call, like a provider that is down. */
function unreliable(): string {
  if (outages.between(0, 1) < 0.5) throw Object.assign(new Error('overloaded'), { status: 529 });
  return 'answered';
}

interface Report {
  readonly historyLength: number;
  readonly state: TaskState;
}

type RunReport = Report & { readonly runId: string };

/** A run ends after the workflow task in which it reaches this number of events. */
const RUN_EVENTS = 40;

let cadre: ServerCadre;
/** Idempotency keys of compensations that `stubborn` has rejected once. */
const refused = new Set<string>();

beforeAll(async () => {
  cadre = await startServerCadre(
    [
      agent('quick', (_input, { decide, step: id }) => {
        decide({ type: 'noted', rationale: `did ${id}` });
        return id;
      }),
      agent('pause', async (_input, { signal }) => {
        await new Promise<void>((resolve, reject) => {
          setTimeout(resolve, 30);
          signal.addEventListener('abort', () => reject(signal.reason as Error));
        });
      }),
      agent(
        'flaky',
        (_input, { attempt }) => {
          if (attempt < 2) throw new Error('once');
        },
        { policy: { retry: { initialInterval: 10 } } },
      ),
      agent('broken', () => {
        throw ApplicationFailure.nonRetryable('for good', 'Broken');
      }),
      // Steps that fail here are reassigned to `mender`.
      agent(
        'clumsy',
        () => {
          throw ApplicationFailure.nonRetryable('cannot', 'Broken');
        },
        { skills: ['mend'] },
      ),
      agent('mender', () => 'mended', { skills: ['mend'] }),
      // It is unknown whether this effect happened.
      agent('unsure', () => {
        throw ApplicationFailure.nonRetryable('who knows', 'OutcomeUnknown');
      }),
      agent('undoable', (_input, { step: id }) => id, {
        compensate: () => Promise.resolve(),
      }),
      // Its work can be undone only when a person retries the compensation.
      agent('stubborn', () => 'done', {
        compensation: { retry: { maximumAttempts: 1 } },
        compensate: (_undo, { idempotencyKey }) => {
          if (refused.has(idempotencyKey)) return Promise.resolve();
          refused.add(idempotencyKey);
          return Promise.reject(new Error('not now'));
        },
      }),
      agent('slow', () => after(60), {
        compensate: () => after(30),
      }),
      agent('helper', () => 'helped'),
      // Continues if there is no answer in time.
      agent('asker', async (input, { ask, checkpoint }) => {
        checkpoint({ of: input });
        const go = { name: 'go', question: 'Shall I?', options: ['yes', 'no'], answerWithin: 1000 };
        const { answer } = await ask(go).catch(() => ({ answer: 'nobody said' }));
        return answer === 'no' ? (await ask(WHY)).answer : answer;
      }),
      agent('patient', async (_input, { ask }) => (await ask(WHY)).answer),
      // The breaker of these agents opens and closes frequently.
      ...(['guarded', 'strict', 'relied'] as const).map((name) =>
        agent(name, unreliable, {
          policy: {
            breaker: { key: 'model', window: { calls: 2 }, minimumCalls: 1, cooldown: 20, cooldownMax: 100 },
            retry: { initialInterval: 10 },
            ...ON_OPEN[name],
          },
        }),
      ),
    ],
    {
      settings: [{ key: 'limit.historyCount.suggestContinueAsNew', value: RUN_EVENTS }],
      lease: 1500,
    },
  );
});

afterAll(() => cadre.close());

const anyVote = fc.record({
  agents: fc.array(
    fc.constantFrom('quick', 'mender', 'mender', 'pause', 'broken', 'flaky', 'guarded', 'relied'),
    {
      minLength: 2,
      maxLength: 4,
    },
  ),
  quorum: fc.constantFrom(...QUORUMS),
  timeLimit: fc.integer({ min: 10, max: 120 }),
});

const WHY = { name: 'why', question: 'Why?', about: 'x'.repeat(2000) };

const AGENTS = [
  'quick',
  'pause',
  'flaky',
  'broken',
  'clumsy',
  'unsure',
  'undoable',
  'stubborn',
  'slow',
  'asker',
  'guarded',
  'guarded',
  'strict',
  'relied',
  'relied',
];

const anyStep = fc.record({
  agent: fc.constantFrom(...AGENTS, 'undoable', 'undoable', 'quick', 'slow'),
  vote: fc.option(anyVote, { nil: undefined, freq: 2 }),
  needs: fc.array(fc.nat({ max: 100 }), { maxLength: 3 }),
  kind: fc.option(fc.constantFrom('compensable', 'retryable'), { nil: undefined, freq: 2 }),
  compensate: fc.option(fc.constantFrom<('helper' | false)[]>('helper', false), { nil: undefined, freq: 2 }),
  approval: fc.option(fc.constantFrom({}, { answerWithin: 1000 }), { nil: undefined, freq: 3 }),
});

const anyTask = fc.record({
  /** Starts a workflow of type `saga`, which has no leader and no votes. */
  saga: fc.boolean(),
  steps: fc.array(anyStep, { minLength: 1, maxLength: 8 }),
  pivot: fc.option(fc.nat({ max: 7 }), { nil: undefined, freq: 2 }),
  unwinding: fc.constantFrom<(UnwindingOptions | undefined)[]>(
    undefined,
    { groups: 'oneByOne' },
    { onFailure: 'goOn' },
  ),
  timeLimit: fc.option(fc.constant(1000), { nil: undefined, freq: 4 }),
  cancelAfter: fc.option(fc.nat({ max: 300 }), { nil: undefined }),
  resignAfter: fc.option(fc.nat({ max: 300 }), { nil: undefined, freq: 4 }),
  /** Seed for the decisions of the person. */
  seed: fc.nat(),
});

type Drawn = typeof anyTask extends fc.Arbitrary<infer Value> ? Value : never;

const plain = { vote: undefined, needs: [], kind: undefined, compensate: undefined, approval: undefined };
const undrawn = {
  saga: true,
  unwinding: undefined,
  timeLimit: undefined,
  cancelAfter: undefined,
  resignAfter: undefined,
  seed: 1,
};

/** Asks for an approval, and then has a pivot with an unknown outcome. */
const PARKS: Drawn = {
  ...undrawn,
  steps: [
    { ...plain, agent: 'undoable', approval: {} },
    { ...plain, agent: 'unsure' },
  ],
  pivot: 1,
};

/** A step fails, and so does a compensation. */
const FAILS: Drawn = {
  ...undrawn,
  steps: [
    { ...plain, agent: 'undoable' },
    { ...plain, agent: 'stubborn', needs: [0] },
    { ...plain, agent: 'broken', needs: [1] },
  ],
  pivot: undefined,
};

/** Asks a person while another step fails. */
const WITHDRAWS: Drawn = {
  ...undrawn,
  steps: [
    { ...plain, agent: 'asker' },
    { ...plain, agent: 'broken' },
  ],
  pivot: undefined,
};

/** Asks a person, without a time limit. */
const ANSWERED: Drawn = {
  ...undrawn,
  steps: [{ ...plain, agent: 'patient' }],
  pivot: undefined,
};

/** Asks a person who does not answer. */
const EXPIRES: Drawn = {
  ...undrawn,
  steps: [{ ...plain, agent: 'asker' }],
  pivot: undefined,
  seed: 7,
};

/** Runs steps one after the other, over several runs. */
const LONG: Drawn = {
  ...undrawn,
  saga: false,
  steps: Array.from({ length: 8 }, (_none, index) => ({
    ...plain,
    agent: 'undoable',
    needs: [Math.max(0, index - 1)],
  })),
  pivot: undefined,
};

/** Waits for its breaker, and then uses its fallback. */
const REFUSED: Drawn = {
  ...undrawn,
  steps: Array.from({ length: 8 }, (_none, index) => ({
    ...plain,
    agent: index < 4 ? 'relied' : 'guarded',
    needs: index % 4 === 0 ? [] : [index - 1],
  })),
  pivot: undefined,
};

const EXAMPLES = [PARKS, FAILS, WITHDRAWS, ANSWERED, EXPIRES, LONG, REFUSED];
/** Number of tasks that run at the same time. */
const AT_ONCE = 5;

test('after every workflow task, the state equals the fold of the events in the history', async () => {
  let compared = 0;
  const seen = new Set<TaskEventType>();
  const check = async (drawn: Drawn): Promise<void> => {
    const task = await start(drawn);
    const reports = await watch(task, drawn, new Person(task, drawn.seed));
    const facts: HistoryFact[] = [];
    for await (const fact of readFacts(cadre.client.temporal, task.id)) facts.push(fact);
    const runs = [...new Set(facts.map(({ runId }) => runId))];
    const tasks = new Map(
      await Promise.all(runs.map(async (runId) => [runId, await workflowTasksOf(task, runId)] as const)),
    );
    for (const { runId, historyLength, state } of reports) {
      const of = tasks.get(runId);
      // A replay may answer the query. It counts events that no workflow task has delivered yet.
      if (of === undefined || !of.begun.has(historyLength)) continue;
      // The last workflow task also sends messages to agents. A query during it may already report the end,
      // whose event comes with the next workflow task.
      const isOver = ENDS.has(state.phase.kind);
      const folds = (
        isOver ? [foldOf(facts)] : foldsAtBoundary(facts, of.commands, { runId, historyLength })
      ).map(({ remembered, ...fold }) => ({
        ...fold,
        ...(state.remembered && remembered ? { remembered } : {}),
      }));
      expect(folds.find((fold) => isDeepStrictEqual(asJson(fold), state)) ?? folds[0]).toEqual(state);
      compared += 1;
    }
    const projection = new TaskProjection();
    for (const fact of facts) for (const { type } of projection.next(fact)) seen.add(type);
  };
  await fc.assert(
    fc.property(fc.array(anyTask, { minLength: AT_ONCE, maxLength: AT_ONCE }), async (drawn) => {
      await Promise.all(drawn.map(check));
    }),
    { ...cases(1, 21), examples: [[EXAMPLES]], endOnFailure: true },
  );
  expect(compared).toBeGreaterThan(EXAMPLES.length);
  expect(SEEN.filter((type) => !seen.has(type))).toEqual([]);
}, 300_000);

/** Returns the state as a query returns it. */
const asJson = (state: unknown): unknown => JSON.parse(JSON.stringify(state));

const ENDS: ReadonlySet<TaskState['phase']['kind']> = new Set(['completed', 'failed', 'cancelled'] as const);

/** Events that must occur in the test cases. */
const SEEN: TaskEventType[] = [
  ...(['pinned', 'approvalRequested', 'approvalAnswered', 'stepParked', 'stepResolved'] as const),
  ...(['questionAsked', 'questionAnswered', 'questionExpired', 'questionWithdrawn'] as const),
  ...(['stepRefused', 'stepFellBack'] as const),
  'continuedAsNew',
  ...(['compensationScheduled', 'compensated', 'compensationFailed', 'compensationResolved'] as const),
];

function start({ saga, steps, pivot, unwinding, timeLimit }: Drawn): Promise<TaskHandle> {
  const plan = planOf(saga ? steps.map((one) => ({ ...one, vote: undefined })) : steps, pivot);
  const options = {
    ...(unwinding === undefined ? {} : { unwinding }),
    ...(timeLimit === undefined ? {} : { timeLimit }),
  };
  if (!saga) return cadre.client.start({ goal: 'a goal', plan, ...options });
  const agentSteps = plan.steps.filter((one): one is AgentStep => one.vote === undefined);
  return cadre.client.startSaga({ name: 'a saga', steps: agentSteps, ...options });
}

/**
 * Returns a plan in which the pivot needs all earlier steps, and all later steps need the pivot. Later steps
 * are not undone.
 */
function planOf(steps: Drawn['steps'], pivot: number | undefined): Plan {
  return {
    steps: steps.map(({ agent: name, vote, needs: all, ...more }, index): Step => {
      const id = `s${index}`;
      const before = steps.slice(0, index).map((_, earlier) => `s${earlier}`);
      const drawn = index === 0 ? [] : all.map((need) => `s${need % index}`);
      const isAfter = pivot !== undefined && pivot < index;
      const needs = index === pivot ? before : [...new Set([...drawn, ...(isAfter ? [`s${pivot}`] : [])])];
      if (vote !== undefined && index !== pivot) return { id, vote, instruction: `vote on ${id}`, needs };
      const where = index === pivot ? 'pivot' : isAfter ? 'after' : 'before';
      return { ...step(id, name, { needs, input: { of: id } }), ...undoingOf(name, more, where) };
    }),
  };
}

function undoingOf(
  name: string,
  { kind, compensate, approval }: Pick<Drawn['steps'][number], 'kind' | 'compensate' | 'approval'>,
  where: 'before' | 'pivot' | 'after',
): Pick<AgentStep, 'kind' | 'compensate' | 'approval'> {
  const asks = approval === undefined ? {} : { approval };
  if (where === 'pivot') return { kind: 'pivot', ...asks };
  if (where === 'after') return { ...(kind === 'retryable' ? { kind } : {}), ...asks };
  const undoes = compensate === 'helper' ? { compensate: { agent: 'helper' } } : { compensate };
  const undoer = compensate === undefined || kind === 'retryable' ? {} : undoes;
  const undoable = compensate === 'helper' || (compensate !== false && UNDOABLE.includes(name));
  return {
    ...undoer,
    ...(kind === 'compensable' && !undoable ? {} : kind === undefined ? {} : { kind }),
    ...asks,
  };
}

const UNDOABLE = ['undoable', 'stubborn', 'slow'];

/** Makes the decisions that the saga asks for, or lets time limits expire. */
class Person {
  private readonly random: Random;
  private readonly left = new Set<string>();

  constructor(
    private readonly task: TaskHandle,
    seed: number,
  ) {
    this.random = new Random(seed);
  }

  /** If the task has continued in the meantime, the decision is rejected. */
  async say(state: TaskState): Promise<void> {
    for (const [id, now] of Object.entries(state.steps)) {
      if (now.kind === 'awaitingApproval') await this.answer(state, id, now.hash);
      if (now.kind === 'asking') await this.tell(id, now);
    }
    if (state.phase.kind !== 'needsAttention') return;
    const hows =
      isUnwinding(state) || pivotPassed(state)
        ? (['retry', 'skip'] as const)
        : (['retry', 'skip', 'fail'] as const);
    await this.task.resolve(state.phase.step, this.random.oneOf(hows), 'a note').catch(() => undefined);
  }

  private async tell(id: string, { name, hash, until }: StepState & { kind: 'asking' }): Promise<void> {
    const key = `${id} ${name}`;
    if (this.left.has(key)) return;
    if (until !== undefined && this.random.between(0, 1) < 0.3) {
      this.left.add(key);
      return;
    }
    const answer = name === 'why' ? 'because' : this.random.oneOf(['yes', 'no'] as const);
    await this.task.answer(id, answer, { hash, by: 'somebody' }).catch(() => undefined);
  }

  private async answer(state: TaskState, id: string, hash: string): Promise<void> {
    // After a pivot, the time limit has no effect.
    const ends = state.deadline !== undefined && !state.plan?.steps.some(({ kind }) => kind === 'pivot');
    const limited = ends || planned(state, id)?.approval?.answerWithin !== undefined;
    if (this.left.has(id)) return;
    if (limited && this.random.between(0, 1) < 0.3) {
      this.left.add(id);
      return;
    }
    const answer = this.random.oneOf(['yes', 'yes', 'yes', 'no'] as const);
    await this.task.answer(id, answer, { hash }).catch(() => undefined);
  }
}

const planned = ({ plan }: TaskState, id: string): Step | undefined =>
  plan?.steps.find((one) => one.id === id);

/**
 * `commands`: maps each event that a workflow task caused to the event of that task's completion. `begun`:
 * ids of the events with which workflow tasks started.
 */
async function workflowTasksOf(
  task: TaskHandle,
  runId: string,
): Promise<{ commands: ReadonlyMap<number, number>; begun: ReadonlySet<number> }> {
  const { events = [] } = await cadre.client.temporal.workflow.getHandle(task.id, runId).fetchHistory();
  const commands = new Map<number, number>();
  const begun = new Set<number>();
  let completed = 0;
  let started = 0;
  for (const event of events ?? []) {
    if (event.workflowTaskStartedEventAttributes) started = Number(event.eventId);
    if (event.workflowTaskCompletedEventAttributes) {
      completed = Number(event.eventId);
      // If new events arrived, the server rejects a workflow task. The worker's changes are then in no
      // history.
      begun.add(started);
    }
    // The event of an update does not name the workflow task that accepted it.
    if (event.workflowExecutionUpdateAcceptedEventAttributes) commands.set(Number(event.eventId), completed);
    for (const attributes of Object.values(event as Record<string, unknown>)) {
      const by = (attributes as { workflowTaskCompletedEventId?: unknown } | null)
        ?.workflowTaskCompletedEventId;
      if (by !== undefined && by !== null) commands.set(Number(event.eventId), Number(by));
    }
  }
  return { commands, begun };
}

/**
 * Number of events after the first workflow task of a run, in which a local activity runs. Before version
 * 1.28, the SDK cannot replay a run that got a query and a cancel during that time.
 */
const FIRST_TASK_EVENTS = 4;

/**
 * Reads the task's state until it ends, and lets `person` make decisions. Cancels the task or makes the
 * leader resign if the case says so.
 */
async function watch(
  task: TaskHandle,
  { cancelAfter, resignAfter }: Pick<Drawn, 'cancelAfter' | 'resignAfter'>,
  person: Person,
): Promise<RunReport[]> {
  const { workflow } = cadre.client.temporal;
  const reports = new Map<string, RunReport>();
  const ended = task.result().then(
    () => true,
    () => true,
  );
  const cancelled =
    cancelAfter === undefined
      ? undefined
      : after(cancelAfter).then(() => task.cancel().catch(() => undefined));
  const resigned =
    resignAfter === undefined
      ? undefined
      : after(resignAfter).then(() => cadre.client.leader.resign().catch(() => undefined));
  let done = false;
  while (!done) {
    done = await Promise.race([ended, after(10).then(() => false)]);
    const { runId, historyLength } = await workflow.getHandle(task.id).describe();
    if (historyLength <= FIRST_TASK_EVENTS) continue;
    const report = await workflow.getHandle(task.id, runId).query<Report>('state');
    reports.set(`${runId} ${report.historyLength}`, { runId, ...report });
    if (!done) await person.say(report.state);
  }
  await Promise.all([cancelled, resigned]);
  return [...reports.values()];
}

/**
 * Returns the possible states after a workflow task that started with `historyLength` events. The reported
 * state includes the completion of the workflow task and its commands. If the worker answers a query while a
 * local activity of that workflow task runs, the state includes only the events before the activity's marker.
 * The first returned state includes all events.
 */
function foldsAtBoundary(
  facts: readonly HistoryFact[],
  commands: ReadonlyMap<number, number>,
  at: { readonly runId: string; readonly historyLength: number },
): TaskState[] {
  const began = facts.findIndex(({ runId }) => runId === at.runId);
  const run = facts.filter(({ runId, eventId }) => {
    if (runId !== at.runId) return false;
    return eventId <= at.historyLength || commands.get(eventId) === at.historyLength + 1;
  });
  const markers = run.flatMap(({ kind, eventId }, index) =>
    eventId > at.historyLength && (kind === 'localActivityCompleted' || kind === 'localActivityFailed')
      ? [index]
      : [],
  );
  return [run.length, ...markers].map((end) => foldOf([...facts.slice(0, began), ...run.slice(0, end)]));
}

function foldOf(facts: readonly HistoryFact[]): TaskState {
  const projection = new TaskProjection();
  for (const fact of facts) projection.next(fact);
  return projection.state;
}

function after(milliseconds: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, milliseconds));
}
