/** Agents that follow the script of a step, and the tasks that plan or call the steps of a row. */
import type { StandardSchemaV1 } from '@standard-schema/spec';
import { ApplicationFailure } from '@temporalio/common';
import type { AgentContext } from '../../src/activities/agent-context';
import { type AnyAgent, type Undo, defineAgent } from '../../src/activities/define-agent';
import { defineTask } from '../../src/activities/tasks/define-task';
import { type PlannedStep, type StepOptions, step } from '../../src/activities/tasks/step';
import { failureInfo } from '../../src/core/errors/failure-info';
import type { FaultPoints } from '../../src/testing/fault-points';
import type { RowScript, StepScript } from './scenario';
import { sleep } from './virtual-clock';
import type { Outputs, World } from './world';

interface Input {
  readonly script: StepScript;
  readonly needs: readonly string[];
}

const UNDO_ATTEMPTS = 2;
const ONE_CALL = { calls: 1, tokens: 0, microUsd: 0 };
const REFUSED = 'Connection refused';

const SOLO = declareAgent('solo', []);
const PRIMARY = declareAgent('primary', ['booking']);
const BACKUP = declareAgent('backup', ['booking']);

export const SCRIPTED_TASKS = [
  defineTask({
    name: 'planned',
    description: 'Plans the steps of a script.',
    input: unchecked<{ steps: RowScript }>(),
    plan({ steps }) {
      const planned: PlannedStep[] = [];
      for (const script of steps) {
        const needs = planned.filter((one) => script.needs.includes(one.id)).map(({ output }) => output);
        planned.push(step(agentOf(script), { script, needs }, optionsOf(script)));
      }
      return planned.at(-1) as PlannedStep;
    },
  }),
  defineTask({
    name: 'called',
    description: 'Calls the steps of a script.',
    input: unchecked<{ steps: RowScript }>(),
    run: ({ steps }, { call }) => callSteps(steps, call, []),
  }),
];

/** Calls each step as soon as its needs have ended. `base`: the effects that all steps build on. */
function callSteps(steps: RowScript, call: AgentContext['call'], base: readonly string[]): Promise<Outputs> {
  const outputs = new Map<string, Promise<unknown>>();
  const callStep = async (script: StepScript): Promise<unknown> => {
    const before = await Promise.all(script.needs.flatMap((id) => outputs.get(id) ?? []));
    const needs = [...base, ...before.filter((output) => output !== null)];
    try {
      return await call(agentOf(script), { script, needs }, optionsOf(script));
    } catch (error) {
      if (script.isCaught) return null;
      throw error;
    }
  };
  for (const script of steps) outputs.set(script.id, callStep(script));
  return Promise.all(outputs.values());
}

function agentOf({ hasBackup }: StepScript): AnyAgent {
  return hasBackup ? PRIMARY : SOLO;
}

function optionsOf({ id, kind, attempts, approval }: StepScript): Omit<StepOptions, 'needs'> {
  const options = { id, kind, policy: { retry: { maximumAttempts: attempts } } };
  return approval === 'none' ? options : { ...options, approval: true };
}

/** Returns the agents of one worker. They reach the world of a task only while that worker lives. */
export function scriptedAgents(worldOf: (task: string) => World, points: FaultPoints): AnyAgent[] {
  return [SOLO, PRIMARY, BACKUP].map((agent) => {
    const attempt = (context: AgentContext): ScriptedAttempt =>
      new ScriptedAttempt(agent.name, context, worldOf(context.task), points);
    return {
      ...agent,
      act: (input: Input, context) => points.request(() => attempt(context).act(input)),
      compensate: (undo: Undo<Input, unknown>, context) =>
        points.request(() => attempt(context).compensate(undo)),
    };
  });
}

class ScriptedAttempt {
  private readonly id: string;
  private readonly isFixed: boolean;
  private token: number;

  constructor(
    private readonly agent: string,
    private readonly context: AgentContext,
    private readonly world: World,
    private readonly points: FaultPoints,
  ) {
    this.id = `${context.idempotencyKey} ${agent}`;
    this.isFixed = world.isRepaired || context.resolutions > 0 || agent === BACKUP.name;
    this.token = world.tokenOf(this.id);
  }

  async act(input: Input): Promise<string> {
    const { id, context, world } = this;
    const { script } = input;
    const failure = this.isFixed ? 'none' : script.failure;
    const seen = world.attempt(id, script.attempts, context);
    world.start(script, context.idempotencyKey);
    if (script.learns) context.knowledge.counter(script.id).increment(1);
    try {
      if (script.calls) await this.call();
    } catch (error) {
      seen.isExempt = failureInfo(error).type === 'BudgetReached';
      throw error;
    }
    if (script.asks) await context.ask({ name: 'continue', question: 'Continue?' });
    if (script.duration > 0) await sleep(script.duration);
    context.signal.throwIfAborted();
    if (failure === 'final') throw ApplicationFailure.nonRetryable('Declined', 'Declined');
    if (failure === 'beforeEffect') throw new Error('Failed before the effect');
    const output = await this.effect(input, context.attempt === 1 ? failure : 'none');
    const delegated = await callSteps(script.delegates, context.call, [id]);
    if (failure === 'afterEffect') throw new Error('Failed after the effect');
    world.succeeded.set(id, delegated);
    return output;
  }

  async compensate({ input: { script }, action }: Undo<Input, unknown>): Promise<void> {
    const { context, world } = this;
    world.attempt(this.id, UNDO_ATTEMPTS, context);
    if (script.duration > 0) await sleep(script.duration);
    if (!this.isFixed && context.attempt <= script.undoFailures) throw new Error('Failed to undo');
    await this.points.write('undo', () => world.undo(`${action} ${this.agent}`));
  }

  private call(): Promise<string> {
    const { id, world } = this;
    const wasRecorded = world.payments.includes(id) && world.isRecorded(id);
    return this.context.calls.run({
      kind: 'model',
      name: 'test/model',
      request: null,
      reserves: ONE_CALL,
      usageOf: () => ({
        ...ONE_CALL,
        model: 'test/model',
        inputTokens: 0,
        cachedTokens: 0,
        outputTokens: 0,
        unseen: 0,
      }),
      run: () =>
        this.points.request(async () => {
          world.check(!wasRecorded, `Recorded call paid twice: ${id}`);
          world.pay(id);
          return id;
        }),
    });
  }

  private effect({ script, needs }: Input, failure: StepScript['failure']): Promise<string> {
    const { id, context, world, points } = this;
    const { resolutions } = context;
    const run = async (): Promise<string> => {
      if (failure === 'refused') throw new Error(REFUSED);
      await points.write('effect', () => world.apply({ id, step: script, needs, resolutions }, this.token));
      if (failure === 'lostReply') throw new Error('The reply was lost');
      return id;
    };
    if (script.effect === 'keyed') return run();
    const notApplied = (error: unknown): boolean => failureInfo(error).message === REFUSED;
    if (script.effect === 'once') return context.once('effect', run, { notApplied });
    return context.once('effect', run, {
      notApplied,
      reconcile: async () => {
        const done = world.lookUp(id);
        this.token = world.tokenOf(id);
        return done ? { done, result: id } : { done };
      },
    });
  }
}

function declareAgent(name: string, skills: readonly string[]): AnyAgent {
  return defineAgent({
    name,
    description: 'Follows a script.',
    skills,
    input: unchecked(),
    output: unchecked(),
    policy: { retry: { initialInterval: 10 } },
    compensation: { retry: { initialInterval: 10, maximumAttempts: UNDO_ATTEMPTS } },
    act: () => null,
    compensate: () => undefined,
  });
}

function unchecked<Value>(): StandardSchemaV1<Value> {
  return { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value: value as Value }) } };
}
