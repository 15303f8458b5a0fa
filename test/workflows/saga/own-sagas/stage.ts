/**
 * Setup for the tests in this folder: workflows with the class Saga, a real server, and a file that agents
 * change.
 */
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { WorkflowFailedError, type WorkflowHandle, type WorkflowOptions } from '@temporalio/client';
import { ApplicationFailure, CancelledFailure } from '@temporalio/common';
import { TestWorkflowEnvironment } from '@temporalio/testing';
import { z } from 'zod';
import type { AgentContext } from '../../../../src/activities/agent-context';
import { type Undo, defineAgent } from '../../../../src/activities/define-agent';
import type { TaskState } from '../../../../src/core/event-log/state';
import { TestCadre } from '../../../../src/testing';
import { installRuntime } from '../../../../src/workers/runtime';
import { agent } from '../../../support/agents';
import { type DevServer, startDevServer } from '../../../support/dev-server';

/** Actions of the agents for one saga, over all its runs and resumes. */
export interface Scene {
  /** Steps that ran and were undone, in order. */
  readonly world: string[];
  /** For each step: a function that lets the agent `gated` continue. */
  readonly gates: Map<string, () => void>;
  /** `mended`: true if the work of the agent `stubborn` can be undone. */
  readonly person: { mended: boolean };
}

/** Workflow, with the actions of its agents. */
export type Started = WorkflowHandle & Scene;

type Of = Pick<AgentContext, 'step' | 'idempotencyKey'>;

/** Actions by workflow id. */
const scenes = new Map<string, Scene>();

function sceneAt(workflowId: string): Scene {
  const scene = scenes.get(workflowId) ?? { world: [], gates: new Map(), person: { mended: false } };
  scenes.set(workflowId, scene);
  return scene;
}

const sceneOf = ({ idempotencyKey }: Of): Scene => sceneAt(idempotencyKey.split('/')[0] ?? '');

export interface Stage {
  readonly server: DevServer;
  readonly environment: TestWorkflowEnvironment;
  readonly cadre: TestCadre;
}

let stage: Stage;

const undoes = {
  compensate: ({ outcome }: Undo<unknown, unknown>, context: Of) =>
    void sceneOf(context).world.push(`undo ${context.step} ${outcome}`),
};
const once = { policy: { retry: { maximumAttempts: 1 } } };
const act = (_input: unknown, context: Of): string => {
  sceneOf(context).world.push(`do ${context.step}`);
  return `did ${context.step}`;
};

/** Starts the server and a worker. Call it in `beforeAll`, and {@link close} in `afterAll`. */
export async function open(): Promise<Stage> {
  installRuntime('ERROR');
  const server = await startDevServer();
  const environment = await TestWorkflowEnvironment.createFromExistingServer({ address: server.address });
  const cadre = await TestCadre.create({
    environment,
    agents: [
      agent('worker', act, { ...once, ...undoes }),
      agent('constructor', act, { ...once, ...undoes }),
      agent('large', (_input, context) => act(null, context) && 'x'.repeat(1_000_000), {
        ...once,
        ...undoes,
      }),
      agent(
        'undoer',
        (input, context) =>
          void sceneOf(context).world.push(`undoer of ${context.step} by ${JSON.stringify(input)}`),
      ),
      agent('counting', (_input, context) =>
        context.once('count', () => sceneOf(context).world.push(`effect ${context.step}`)),
      ),
      agent(
        'broken',
        () => {
          throw ApplicationFailure.nonRetryable('it is broken', 'Broken');
        },
        once,
      ),
      agent(
        'napping',
        async (_input, context) => {
          act(null, context);
          await new Promise((resolve, reject) => {
            context.signal.addEventListener('abort', () => reject(context.signal.reason as Error));
            setTimeout(resolve, 800);
          });
          sceneOf(context).world.push(`did ${context.step}`);
        },
        { ...once, ...undoes },
      ),
      agent(
        'breaking',
        async (_input, context) => {
          await new Promise<void>((resolve) => sceneOf(context).gates.set(context.step, resolve));
          throw ApplicationFailure.nonRetryable('it is broken', 'Broken');
        },
        once,
      ),
      agent(
        'wordy',
        () => {
          throw ApplicationFailure.nonRetryable('界'.repeat(2000), 'Broken');
        },
        once,
      ),
      agent(
        'stubborn',
        (_input, context) => {
          act(null, context);
          throw new Error('the connection was lost');
        },
        {
          policy: once.policy,
          compensate: (_undo, context) => {
            const { person, world } = sceneOf(context);
            if (!person.mended) throw ApplicationFailure.nonRetryable('it cannot be undone');
            world.push('undo odd');
          },
        },
      ),
      agent(
        'turning',
        (_input, context) =>
          act(null, context) && (times(sceneOf(context), 'do a') === 1 ? 'first' : 'later'),
        {
          ...once,
          ...undoes,
        },
      ),
      agent(
        'uncertain',
        (_input, context) => {
          act(null, context);
          throw new Error('the connection was lost');
        },
        { ...once, ...undoes },
      ),
      agent(
        'slow',
        async (_input, context) => {
          act(null, context);
          if (!context.signal.aborted)
            await new Promise((resolve) => context.signal.addEventListener('abort', resolve));
          throw context.signal.reason;
        },
        { policy: { ...once.policy, startToClose: 5000, heartbeatTimeout: 2000 }, ...undoes },
      ),
      agent(
        'gated',
        async (_input, context) => {
          act(null, context);
          await new Promise<void>((resolve) => sceneOf(context).gates.set(context.step, resolve));
          sceneOf(context).world.push(`did ${context.step}`);
        },
        { ...once, ...undoes },
      ),
      defineAgent({
        name: 'picky',
        description: 'takes numbers',
        input: z.number(),
        output: z.null(),
        ...once,
        act: () => null,
        ...undoes,
      }),
    ],
    workflowsPath: join(__dirname, 'workflows.ts'),
  });
  stage = { server, environment, cadre };
  return stage;
}

export async function close(): Promise<void> {
  await stage.cadre.close();
  await stage.environment.teardown();
  await stage.server.stop();
}

/** Starts a workflow by its type. `saga` is the built-in workflow for declared sagas. */
export async function start(
  type: string,
  input: unknown = null,
  options: Pick<
    WorkflowOptions,
    'cronSchedule' | 'retry' | 'startDelay' | 'workflowExecutionTimeout' | 'workflowRunTimeout'
  > = {},
): Promise<Started> {
  const workflowId = `${type}-${randomUUID()}`;
  const taskQueue = stage.cadre.client.cadre;
  const { workflow } = stage.environment.client;
  const handle = await workflow.start(type, { workflowId, taskQueue, args: [input], ...options });
  return Object.assign(handle, sceneAt(workflowId));
}

/**
 * Returns the outcome of the workflow. If a workflow task fails repeatedly, terminates the workflow and
 * reports that.
 */
export async function endOf(handle: WorkflowHandle): Promise<Record<string, unknown>> {
  const over = new AbortController();
  const ended = handle.result().then(
    (result: unknown) => ({ status: 'COMPLETED', result }),
    (error: unknown) => failedAs(handle, error),
  );
  try {
    return await Promise.race([ended, stuckAt(handle, over.signal)]);
  } finally {
    over.abort();
  }
}

async function failedAs(handle: WorkflowHandle, error: unknown): Promise<Record<string, unknown>> {
  if (!(error instanceof WorkflowFailedError)) throw error;
  const status = (await handle.describe()).status.name;
  const { cause } = error;
  if (cause instanceof ApplicationFailure) return { status, type: cause.type, message: cause.message };
  return { status, cancelled: cause instanceof CancelledFailure };
}

/** Resolves when a workflow task is tried for the third time, and terminates the workflow. */
async function stuckAt(handle: WorkflowHandle, over: AbortSignal): Promise<Record<string, unknown>> {
  for (;;) {
    await delay(500, undefined, { signal: over }).catch(() => undefined);
    if (over.aborted) return {};
    const { raw } = await handle.describe();
    const attempt = raw.pendingWorkflowTask?.attempt ?? 0;
    if (attempt <= 2) continue;
    await handle.terminate();
    return { stuck: `attempt ${attempt} of a workflow task` };
  }
}

/** Returns the state from the workflow's history. */
export async function stateOf({ workflowId }: WorkflowHandle): Promise<TaskState> {
  return (await stage.cadre.client.task(workflowId).describe()).state;
}

/** Returns the state that the workflow reports. */
export async function toldOf(handle: WorkflowHandle): Promise<TaskState> {
  return (await handle.query<{ state: TaskState }>('state')).state;
}

/** Returns the number of actions that start with this text. */
export function times({ world }: Scene, what: string): number {
  return world.filter((done) => done.startsWith(what)).length;
}
