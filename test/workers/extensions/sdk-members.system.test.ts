// Each test removes a private member from the installed SDK, as a later version might.
import { Runtime, Worker } from '@temporalio/worker';
import { z } from 'zod';
import { defineAgent } from '../../../src';
import { sdkVersion } from '../../../src/client/sdk';
import { checkNodeMembers } from '../../../src/workers/checks/check-sdk-members';
import { definesImportWorkflows } from '../../../src/util/sdk-internals/sdk-worker';
import { key, useStage } from './stage';

type Activator = Record<string, unknown>;

const internals = require('@temporalio/workflow/lib/internals') as {
  Activator: new (options: object) => Activator;
};
const payloads = require('@temporalio/common/lib/internal-non-workflow/data-converter-helpers') as object;
const KEYS = { encryptionKeys: key('one', 1) };
const echo = defineAgent({
  name: 'echo',
  description: 'returns its input',
  input: z.string(),
  output: z.string(),
  act: (input) => input,
});
const stage = useStage({ agents: [echo] });
const warnings: string[] = [];

beforeEach(() => {
  warnings.length = 0;
  jest.spyOn(Runtime.instance().logger, 'warn').mockImplementation((message) => {
    if (message.includes('Temporal SDK')) warnings.push(message);
  });
});
afterEach(() => jest.restoreAllMocks());

function changeActivator(change: (activator: Activator) => unknown): void {
  const { Activator: Original } = internals;
  jest.spyOn(internals, 'Activator').mockImplementation((options) => {
    const activator = new Original(options);
    change(activator);
    return activator;
  });
}

function breakConstructor(): never {
  throw new TypeError('The constructor has other parameters');
}

async function runEcho(): Promise<void> {
  const steps = [{ id: 'one', agent: 'echo', input: 'text' }];
  await (await stage.client().startSaga({ name: 'echo', steps })).result();
}

test('the installed SDK has all members', async () => {
  await stage.worker({ ...KEYS, onEnd: () => undefined });
  expect(warnings).toEqual([]);
});

test.each([
  ['is missing', undefined],
  ['stays empty', new Set()],
])('a worker does not start if the list of activities that hides ids %s', async (_how, names) => {
  changeActivator((activator) => (activator['registeredActivityNames'] = names));
  await expect(stage.worker(KEYS)).rejects.toMatchObject({
    type: 'SdkMismatch',
    message: `Version ${sdkVersion()} of the Temporal SDK lacks \`Activator.registeredActivityNames\`, so workflows cannot hide user text in ids, or run hooks. Upgrade Cadre, or install an earlier version of all @temporalio packages. Cadre is tested with 1.24 to 1.29`,
  });
});

test.each([
  ['keys', KEYS],
  ['onEnd', { onEnd: () => undefined }],
  ['onQuestion', { onQuestion: () => undefined }],
])('a worker with %s does not start if the activator cannot be checked', async (_what, options) => {
  changeActivator(breakConstructor);
  await expect(stage.worker(options)).rejects.toThrow('lacks `Activator`');
});

test('a worker without keys and hooks warns if the activator cannot be checked, and runs tasks', async () => {
  changeActivator(breakConstructor);
  await stage.worker({});
  await runEcho();
  expect(warnings).toEqual([expect.stringContaining('lacks `Activator`')]);
});

test('a worker that runs no workflows needs no activator', async () => {
  changeActivator(breakConstructor);
  await stage.worker({ ...KEYS, roles: ['agents'] });
  expect(warnings).toEqual([]);
});

test('a worker warns of a member that has a fallback, and starts', async () => {
  changeActivator((activator) => delete activator['sentPatches']);
  await stage.worker(KEYS);
  expect(warnings).toEqual([expect.stringContaining('lacks `Activator.sentPatches`')]);
});

test('a worker does not start without the function that loads converters', async () => {
  const original: unknown = Reflect.get(payloads, 'loadDataConverter');
  Reflect.set(payloads, 'loadDataConverter', undefined);
  try {
    await expect(stage.worker({})).rejects.toThrow('lacks `loadDataConverter`');
  } finally {
    Reflect.set(payloads, 'loadDataConverter', original);
  }
});

test('a missing method for shared threads is only a warning', () => {
  const original = Object.getOwnPropertyDescriptor(Worker, 'getOrCreateBundle') ?? {};
  Reflect.deleteProperty(Worker, 'getOrCreateBundle');
  try {
    checkNodeMembers();
  } finally {
    Object.defineProperty(Worker, 'getOrCreateBundle', original);
  }
  expect(warnings).toEqual([expect.stringContaining('lacks `Worker.getOrCreateBundle`')]);
});

test('a bundle that only calls `importWorkflows` does not define it', () => {
  const code = 'var __TEMPORAL__ = {}; if (bundle.importWorkflows === undefined) bundle.importWorkflows();';
  expect(definesImportWorkflows({ code })).toBe(false);
});
