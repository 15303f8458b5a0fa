// An agent's attempts end in every way, and its stores go back to an earlier write in between.
import { ApplicationFailure } from '@temporalio/common';
import { MockActivityEnvironment } from '@temporalio/testing';
import { DefaultLogger } from '@temporalio/worker';
import * as fc from 'fast-check';
import { agentActivity } from '../../src/activities/agent-activity';
import type { AgentContext } from '../../src/activities/agent-context';
import type { AnyAgent } from '../../src/activities/define-agent';
import type { Envelope } from '../../src/core/attempt/envelope';
import { failureDetails, failureInfo, recordedOfFailure } from '../../src/core/errors/failure-info';
import { readHandedBack } from '../../src/core/attempt/handed-back';
import type { ActRequest } from '../../src/core/task/activity-payloads';
import type { ArtifactStore } from '../../src/storage/artifact-store';
import { type ActionObjects, VersionedLedger } from '../../src/storage/ledger/versioned-ledger';
import { agent } from '../support/agents';
import { cases } from '../support/size';

const ENVELOPE: Envelope = { root: 'task/run', step: 'a', kind: 'act', term: 1, version: 1 };
const REQUEST = { goal: 'a goal', instruction: '', outputs: {}, inlineMaximum: 1000 };

/** Both stores as one list of writes, so that a restore is a cut. */
class Stores {
  readonly writes: { path: string; content: string; revision: string }[] = [];
  requests = 0;
  private revisions = 0;

  readonly artifacts = {
    recall: async (path: string) => {
      const found = this.find(path);
      return found && Buffer.from(found.content);
    },
    record: async (path: string, content: Uint8Array) =>
      Buffer.from((this.find(path) ?? this.add(path, Buffer.from(content).toString())).content),
  } as unknown as ArtifactStore;

  readonly objects: ActionObjects = {
    location: 'memory',
    read: async (path) => this.find(path),
    replace: async (path, revision, content) =>
      this.find(path)?.revision === revision ? this.add(path, content).revision : undefined,
  };

  private find(path: string) {
    this.requests += 1;
    return this.writes.findLast((one) => one.path === path);
  }

  private add(path: string, content: string) {
    const write = { path, content, revision: String((this.revisions += 1)) };
    this.writes.push(write);
    return write;
  }
}

/** The data that Temporal gives the next attempt. */
interface Passed {
  readonly request?: Partial<ActRequest>;
  readonly heartbeat?: unknown;
}

async function runAttempt(of: AnyAgent, stores: Stores, passed: Passed = {}, envelope = ENVELOPE) {
  const info = { heartbeatDetails: passed.heartbeat, heartbeatTimeoutMs: 600_000 };
  const environment = new MockActivityEnvironment(info, { logger: new DefaultLogger('ERROR') });
  let { heartbeat } = passed;
  environment.on('heartbeat', (details: unknown) => (heartbeat = details));
  const activity = agentActivity(of, {
    artifacts: stores.artifacts,
    ledger: new VersionedLedger(stores.objects),
  });
  const error = await environment.run(activity, envelope, { ...REQUEST, ...passed.request }).then(
    () => undefined,
    (thrown: unknown) => thrown,
  );
  const failure = error === undefined ? undefined : failureInfo(error);
  const next: Passed =
    failure?.type === 'QuestionAsked'
      ? { request: { handedBack: readHandedBack(failureDetails(error)) } }
      : failure?.final
        ? { request: recordedOfFailure(error) }
        : { ...passed, heartbeat };
  return { type: failure?.type, message: failure?.message, next };
}

const ENDS = {
  question: ({ ask }: AgentContext) => ask({ name: 'ship', question: 'Ship it?' }),
  retry: () => Promise.reject(new Error('Try again')),
  failure: () => Promise.reject(ApplicationFailure.nonRetryable('A person retries this')),
};
type End = keyof typeof ENDS;
type Work = 'call' | 'effect' | 'effect in a call' | 'refused effect';

/** Returns an agent that does the work in order, and ends one attempt at each `End`. */
function scripted(script: readonly (Work | End)[], world: string[], skips: boolean): AnyAgent {
  let reached = -1;
  return agent('scripted', async (_input, context) => {
    const { calls, once } = context;
    for (const [index, item] of script.entries()) {
      const act = () => void world.push(`${item} ${index}`);
      const call = (run: () => unknown) =>
        calls.run({ kind: 'tool', name: 'pay', request: { index }, run: async () => void (await run()) });
      if (item in ENDS) {
        if (index <= reached) continue;
        reached = index;
        await ENDS[item as End](context);
      } else if (skips && index < reached) continue;
      else if (item === 'call') await call(act);
      else if (item === 'effect') await once(`e${index}`, act);
      else if (item === 'effect in a call') await call(() => once(`e${index}`, act));
      else await once(`e${index}`, ENDS.retry, { notApplied: () => true }).catch(() => undefined);
    }
  });
}

test('no call or effect happens twice after a restore, and a step waits only if records are lost', async () => {
  const item = fc.constantFrom<Work | End>(
    ...(['call', 'effect', 'effect in a call', 'refused effect', 'question', 'retry', 'failure'] as const),
  );
  const restore = fc.record({ after: fc.nat(3), loses: fc.nat(8) });
  let waits = 0;
  await fc.assert(
    fc.property(
      fc.array(item, { minLength: 4, maxLength: 12 }),
      restore,
      fc.boolean(),
      async (script, { after, loses }, skips) => {
        const [stores, world] = [new Stores(), [] as string[]];
        const of = scripted(script, world, skips);
        let [passed, hasLost]: [Passed, boolean] = [{}, false];
        for (let number = 0; ; number += 1) {
          const { type, next } = await runAttempt(of, stores, passed);
          expect(world).toEqual([...new Set(world)]);
          if (type === undefined) return;
          // A restore can bring back the intent of a refused effect.
          if (type === 'RecordsMissing' || type === 'OutcomeUnknown') {
            waits += 1;
            return expect(hasLost).toBe(true);
          }
          passed = next;
          if (number === after)
            hasLost = stores.writes.splice(Math.max(0, stores.writes.length - loses)).length > 0;
        }
      },
    ),
    cases(150, 10_000),
  );
  expect(waits).toBeGreaterThan(0);
});

test('an agent that catches the failure still ends, and its retry by a person has a clean ledger', async () => {
  const [stores, world] = [new Stores(), [] as string[]];
  const of = agent('catches', async (_input, context) => {
    for (const name of ['first', 'second'])
      await context.once(name, () => void world.push(name)).catch(() => 0);
    await ENDS.question(context);
  });
  const { next } = await runAttempt(of, stores);
  stores.writes.length = 0;
  expect(await runAttempt(of, stores, next)).toMatchObject({
    type: 'RecordsMissing',
    message: expect.stringMatching(/finished the effect "second".*restored from a backup/),
  });
  expect(world).toEqual(['first', 'second']);
  expect(await runAttempt(of, stores, { request: { resolutions: 1 } })).toMatchObject({
    type: 'QuestionAsked',
  });
  expect(world).toEqual(['first', 'second', 'first', 'second']);
});

test('the check adds no request for an agent that continues after a question', async () => {
  const count = async (checks: boolean) => {
    const stores = new Stores();
    const of = scripted(['call', 'effect', 'question', 'effect', 'call'], [], false);
    const { recorded: _recorded, ...earlierRelease } =
      (await runAttempt(of, stores)).next.request?.handedBack ?? {};
    const handedBack = { attemptsUsed: 0, ...earlierRelease, ...(checks && { recorded: _recorded }) };
    expect(_recorded).toBeDefined();
    expect(
      (await runAttempt(of, stores, { request: { handedBack } as Partial<ActRequest> })).type,
    ).toBeUndefined();
    return stores.requests;
  };
  expect(await count(true)).toBe(await count(false));
});

test('a fork does not wait for the records of its original, and erased effects count as undone', async () => {
  const stores = new Stores();
  const make = () => scripted(['effect', 'call', 'question'], [], false);
  const { next } = await runAttempt(make(), stores);
  expect((await runAttempt(make(), stores, next, { ...ENVELOPE, root: 'fork/run' })).type).toBe(
    'QuestionAsked',
  );
  await new VersionedLedger(stores.objects).erase('task/run/a/act');
  expect((await runAttempt(make(), stores, next)).type).toBe('ActionUndone');
});

test('an attempt that runs through a restore writes its lost effects again', async () => {
  const [stores, world] = [new Stores(), [] as string[]];
  const of = agent('survives', async (_input, context) => {
    await context.once('first', () => void world.push('first'));
    if (world.length === 1) stores.writes.length = 0;
    await context.once('second', () => void world.push('second'));
    await ENDS.question(context);
  });
  const { next } = await runAttempt(of, stores);
  expect((await runAttempt(of, stores, next)).type).toBe('QuestionAsked');
  expect(world).toEqual(['first', 'second']);
});

test.each(['effect', 'call'] as const)(
  'an attempt notes the %s of a killed attempt that it has only read',
  async (work) => {
    const [stores, world] = [new Stores(), [] as string[]];
    const make = () => scripted([work, 'question'], world, false);
    await runAttempt(make(), stores);
    const { next } = await runAttempt(make(), stores);
    stores.writes.length = 0;
    expect((await runAttempt(make(), stores, next)).type).toBe('RecordsMissing');
    expect(world).toHaveLength(1);
  },
);
