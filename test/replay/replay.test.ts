// Replays every recorded history with the built workflows. A change that would break a running task fails
// here.
import { readFileSync, readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { Worker } from '@temporalio/worker';
import { DeterminismViolationError } from '@temporalio/workflow';
import { PREBUILT_BUNDLE } from '../../src/workers/build-id';
import { installRuntime } from '../../src/workers/runtime';
import { bundleWorkflowCode } from '../../src/util/sdk-internals/sdk-bundler';

const FOLDER = join(__dirname, 'histories');
const files = readdirSync(FOLDER).filter((file) => file.endsWith('.json'));
const options = { workflowBundle: { codePath: PREBUILT_BUNDLE } };
/** Options with which a Cadre worker runs custom workflows. */
const own = {
  workflowsPath: join(__dirname, 'own-saga.ts'),
  workflowInterceptorModules: [join(__dirname, '..', '..', 'src', 'workflows', 'interceptors.ts')],
};
const read = (file: string): { events: Record<string, unknown>[] } =>
  JSON.parse(readFileSync(join(FOLDER, file), 'utf8')) as { events: Record<string, unknown>[] };

/** Replay errors by history file. */
const errors = new Map<string, unknown>();

beforeAll(async () => {
  installRuntime('ERROR');
  const isOwn = (file: string): boolean => file.startsWith('own-saga');
  for (const [as, group] of [
    [options, files.filter((file) => !isOwn(file))],
    [{ workflowBundle: await bundleWorkflowCode(own) }, files.filter(isOwn)],
  ] as const) {
    // The id of a map's child workflow depends on the id of its task, which is the name of the file.
    const histories = group.map((file) => ({ workflowId: basename(file, '.json'), history: read(file) }));
    for await (const { workflowId, error } of Worker.runReplayHistories(as, histories)) {
      errors.set(`${workflowId}.json`, error);
    }
  }
});

test.each(files)('%s replays', (file) => {
  expect(errors.has(file)).toBe(true);
  expect(errors.get(file)).toBeUndefined();
});

test('there is a recording for every kind of workflow', () => {
  const shapes = files.map((file) => file.replace(/(-\d+)?\.json$/, ''));
  expect([...new Set(shapes)].sort()).toEqual(
    [
      'agent',
      'agent-conflict',
      'agent-left',
      'agent-saves',
      'asked',
      'batch',
      'batch-budget',
      'batch-cancelled',
      'batch-completed',
      'batch-paused',
      'batch-retried',
      'batch-stopped',
      'batch-undone',
      'batch-waited',
      'breaker',
      'breaker-labelled',
      'breaker-resumed',
      'budget',
      'budget-raised',
      'budget-reached',
      'budget-reopened',
      'budget-resumed',
      'calls',
      'cancelled',
      'compensated',
      'continued-as-new',
      'delegate-failed',
      'election',
      'election-asleep',
      'election-resumed',
      'failed',
      'fell-back',
      'forked',
      'handed-back',
      'handed-over',
      'handoffs',
      'handoffs-refused',
      'hook',
      'hooked',
      'turn-hook',
      'large-output',
      'local',
      'lock',
      'main-job',
      'map',
      'map-cancelled',
      'map-cancelled-child',
      'map-child',
      'map-row-undone',
      'map-undone',
      'map-undone-child',
      'named-task',
      'next-turn',
      'notes',
      'opaque-ids',
      'own-saga',
      'own-saga-copied',
      'own-saga-named',
      'own-saga-task',
      'plan-refused',
      'planner-retried',
      'queue',
      'queue-held',
      'queue-left',
      'queue-waited',
      'reassigned',
      'replaced-undone',
      'replaced-undone-early',
      // Recorded with the workflows of 0.7.0: a write overtakes a late undo, which then fails and starts no timer.
      'undo-overtaken',
      'refused',
      'retried',
      'retries-missed',
      'row-approved',
      'row-looping',
      'row-not-undone',
      'row-rejected',
      'row-undone',
      'row-waited',
      'run-approval-carried',
      'run-asked',
      'run-called',
      'run-called-undone',
      'run-calls',
      'run-caught',
      'run-continued',
      'run-delegates-limited',
      'run-message',
      'run-sleep',
      'saga-approved',
      'saga-resumed',
      'saga-time-limit',
      'saga-undone',
      'saves',
      'saves-undone',
      'shared-delegates',
      'shared-knowledge',
      'thread',
      'throttle',
      'throttle-oldest-first',
      'throttle-turns',
      'throttled',
      'turn',
      'turn-cancelled',
      'turn-direct',
      'turn-dismissed',
      'turn-left',
      'turn-undone',
      'typed-undone',
      'undo-selection',
      'vote-default-limit',
      'vote-quorum',
      'vote-tie',
      'vote-time-limit',
    ].sort(),
  );
  expect(files).toEqual(
    expect.arrayContaining([
      'asked-2.json',
      'continued-as-new-2.json',
      'own-saga-2.json',
      'run-continued-2.json',
    ]),
  );
});

test.each([
  ['missed-retries', 'retries-missed.json'],
  ['detached-waits', 'run-approval-carried.json'],
  ['limit-includes-delegates', 'run-delegates-limited.json'],
  ['vote-limit-restarts', 'vote-default-limit.json'],
  ['refuse-conflicting-writes', 'agent-conflict.json'],
  ['flattens-handoffs', 'handoffs.json'],
  ['announce-undo', 'turn-undone.json'],
  ['stopped-turn-leaves', 'turn-left.json'],
  ['shows-open-breaker', 'breaker-labelled.json'],
  ['election-sleeps', 'election-asleep.json'],
])('the patch %s is in %s', (id, file) => {
  const marker = Buffer.from(JSON.stringify({ id, deprecated: false })).toString('base64');
  expect(readFileSync(join(FOLDER, file), 'utf8').includes(marker)).toBe(true);
});

test('a history that does not match its workflow is rejected', async () => {
  const history = read('retried.json');
  const scheduled = history.events.find((event) => 'activityTaskScheduledEventAttributes' in event);
  const attributes = scheduled?.['activityTaskScheduledEventAttributes'] as {
    activityType: { name: string };
  };
  attributes.activityType.name = 'another';
  await expect(Worker.runReplayHistory(options, history, 'retried')).rejects.toThrow(
    DeterminismViolationError,
  );
});
