// Checks whether replicas agree after a run, with simulated replicas.
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import type { KnowledgeCheck } from '../../../src/client/crdt/knowledge-check';
import type { CadreClient } from '../../../src/assembly/cadre-client';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import { type Agreement, agreementAfter, writeAgreement } from '../../../src/cli/crdt/knowledge-agreement';
import { Output } from '../../../src/cli-kit/output';
import type { Session } from '../../../src/cli-kit/session';
import { memberOf, replicaIndex } from '../../../src/core/crdt/replicas/members';

/** Runs the garbage collector, which Node.js exposes only on request. */
function collectGarbage(): void {
  setFlagsFromString('--expose-gc');
  (runInNewContext('gc') as () => void)();
}

const AGREED: KnowledgeCheck = {
  agree: true,
  replicas: [{ member: 'scout', versionVector: {}, lacks: {}, differs: false, busy: false }],
};
const CRDTS = [{ type: 'gCounter', name: 'sources', value: 3, entries: [] }] as const;

/** Returns the result after a task that sent knowledge to `told`. `check` simulates the replicas' answers. */
function after(
  told: readonly string[],
  check: CadreClient['knowledge']['check'],
  signal = new AbortController().signal,
): Promise<Agreement | undefined> {
  const task = {
    async *events() {
      yield { type: 'taskStarted', root: 'one/a-run' };
      if (told.length > 0) yield { type: 'remembered', agents: told };
    },
  } as unknown as TaskHandle;
  const session = {
    client: { knowledge: { check, read: async () => ({ crdts: CRDTS }) } },
    config: { agents: [{ name: 'scout', replicas: 50 }] },
  } as unknown as Session;
  return agreementAfter(task, session, signal);
}

test("the task's replicas are checked even if the server does not list them yet", async () => {
  const asked: unknown[] = [];
  const found = await after(['scout', 'judge'], async (options) => {
    asked.push(options);
    return AGREED;
  });
  expect(asked).toEqual([{ members: [memberOf('scout', replicaIndex('one/a-run', 50)), 'judge'] }]);
  expect(found).toMatchObject({ ...AGREED, crdts: CRDTS });
});

test('the check is repeated until the replicas agree', async () => {
  let looks = 0;
  const found = await after(['scout'], async () => ({ ...AGREED, agree: (looks += 1) === 3 }));
  expect([looks, found?.agree]).toEqual([3, true]);
});

test('Ctrl-C ends the wait with the result so far', async () => {
  const controller = new AbortController();
  const found = await after(
    ['scout'],
    async () => {
      setImmediate(() => controller.abort());
      return { ...AGREED, agree: false };
    },
    controller.signal,
  );
  expect(found).toMatchObject({ agree: false, crdts: [] });
});

test('the wait ends at its limit, even if garbage is collected in the meantime', async () => {
  const controller = new AbortController();
  jest.useFakeTimers({ doNotFake: ['nextTick', 'setImmediate', 'queueMicrotask'] });
  try {
    let looked = (): void => undefined;
    const first = new Promise<void>((resolve) => (looked = resolve));
    const check = async (): Promise<KnowledgeCheck> => {
      looked();
      return { ...AGREED, agree: false };
    };
    const finding = after(['scout'], check, controller.signal);
    await first;
    // A weakly referenced signal is collected only after its turn of the event loop.
    await new Promise((resolve) => setImmediate(resolve));
    collectGarbage();
    await jest.advanceTimersByTimeAsync(5000);
    expect(await finding).toMatchObject({ agree: false, crdts: [] });
  } finally {
    jest.useRealTimers();
    controller.abort();
  }
});

test.each<[string, readonly string[], CadreClient['knowledge']['check']]>([
  ['if the task sent no knowledge', [], async () => AGREED],
  ['if no replica answers', ['scout'], () => Promise.reject(new Error('no worker'))],
  ['if no replica exists any more', ['scout'], async () => ({ agree: true, replicas: [] })],
])('no line is printed %s', async (_when, told, check) => {
  expect(await after(told, check)).toBeUndefined();
});

test.each([
  [false, '  The agents are still exchanging what they learnt'],
  [true, '! 0 of 1 replicas agree, scout differs'],
])('replicas that do not agree are a problem only if they differ: %s', (differs, words) => {
  const lines: string[] = [];
  const output = new Output(false);
  output.line = (text) => void lines.push(text ?? '');
  const replicas = AGREED.replicas.map((one) => ({ ...one, differs, busy: !differs }));
  writeAgreement({ agree: false, replicas, waited: 2000, crdts: [] }, output);
  expect(lines.join('\n')).toContain(words);
});
