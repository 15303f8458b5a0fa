import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import type { AgentPolicy } from '../../src/activities/definition/agent-policy';
import { type AgentDefinition, defineAgent } from '../../src/activities/define-agent';
import { createActivities } from '../../src/activities/create-activities';
import { CadreError } from '../../src/core/errors/failures';
import { FileArtifactStore } from '../../src/storage/artifact-store';
import { MemoryLedger } from '../../src/storage/ledger/memory-ledger';
import { RESERVED_ACTIVITIES } from '../../src/core/naming/names';
import { POLICY_FIELDS } from '../../src/core/attempt/policy';
import { agent } from '../support/agents';

const valid: AgentDefinition<unknown, unknown> = {
  name: 'weather',
  description: 'tells the weather',
  input: z.unknown(),
  output: z.unknown(),
  act: () => null,
};

function refusal(change: Record<string, unknown>): CadreError {
  try {
    defineAgent({ ...valid, ...change });
  } catch (error) {
    expect(error).toBeInstanceOf(CadreError);
    return error as CadreError;
  }
  throw new Error('It was not refused');
}

test('a policy has defaults', () => {
  expect(defineAgent(valid).resolvedPolicy).toEqual({
    startToClose: 120_000,
    heartbeatTimeout: 15_000,
    retry: { maximumAttempts: 3, initialInterval: 1000, backoffCoefficient: 2, maximumInterval: 30_000 },
    defaults: ['heartbeatTimeout'],
    local: false,
  });
});

test('a policy may be a copy of the resolved policy of another agent', () => {
  const undone = { ...valid, compensate: () => undefined };
  const { compensation, ...policy } = defineAgent(undone).resolvedPolicy;
  const copy = defineAgent({ ...undone, policy, compensation } as typeof undone);
  const set = { heartbeatTimeout: 15_000, defaults: [] };
  expect(copy.resolvedPolicy).toMatchObject({ ...set, compensation: set });
});

test('durations are milliseconds or texts, and Infinity attempts become 0', () => {
  const policy: AgentPolicy = {
    startToClose: '1 hour',
    heartbeatTimeout: 500,
    scheduleToClose: '2 days',
    retry: { maximumAttempts: Infinity, initialInterval: '1 minute', backoffCoefficient: 1.5 },
    local: true,
  };
  expect(defineAgent({ ...valid, policy, pool: 'gpu' }).resolvedPolicy).toEqual({
    startToClose: 3_600_000,
    heartbeatTimeout: 500,
    scheduleToClose: 172_800_000,
    retry: { maximumAttempts: 0, initialInterval: 60_000, backoffCoefficient: 1.5, maximumInterval: 60_000 },
    defaults: [],
    local: true,
    pool: 'gpu',
  });
});

const DAY = 86_400_000;
test.each<[string, number, number, number]>([
  ['startToClose', 1, 30 * DAY, 1],
  ['heartbeatTimeout', 500, 3_600_000, 1],
  ['scheduleToClose', 1, 3650 * DAY, 1],
  ['retry.maximumAttempts', 1, 1000, 1],
  ['retry.initialInterval', 1, DAY, 1],
  ['retry.backoffCoefficient', 1, 10, 0.1],
  ['retry.maximumInterval', 1000, 30 * DAY, 1],
])('policy.%s must be from %d to %d', (field, minimum, maximum, unit) => {
  const policy = (value: unknown): AgentPolicy => {
    const [group, name] = field.split('.');
    return name === undefined ? { [field]: value } : { [group ?? '']: { [name]: value } };
  };
  for (const value of [minimum, maximum]) defineAgent({ ...valid, policy: policy(value) });
  const outside = [minimum - unit, maximum + unit, Number.NaN, -1];
  for (const value of outside) {
    const { type, message } = refusal({ policy: policy(value) });
    expect(type).toBe('PolicyInvalid');
    expect(message).toContain(`\`policy.${field}\` of agent "weather"`);
    expect(message).toContain(Number.isNaN(value) ? 'got' : `from ${minimum} to ${maximum}, got ${value}`);
  }
});

test.each(['startToClose', 'heartbeatTimeout', 'scheduleToClose'])(
  'policy.%s must be a duration',
  (field) => {
    for (const value of ['soon', '', '5 parsecs', null, {}, Infinity]) {
      const { type, message } = refusal({ policy: { [field]: value } });
      expect(type).toBe('PolicyInvalid');
      expect(message).toContain(`policy.${field}`);
    }
  },
);

test.each<[string, unknown]>([
  ['maximumAttempts', 2.5],
  ['maximumAttempts', '3'],
  ['maximumAttempts', 0],
  ['backoffCoefficient', '2'],
])('policy.retry.%s rejects %j', (field, value) => {
  expect(refusal({ policy: { retry: { [field]: value } } })).toMatchObject({ type: 'PolicyInvalid' });
});

test('an unknown field of the policy is rejected, because it may be a typing error', () => {
  expect(refusal({ policy: { heartbeat: '5s' } })).toMatchObject({
    type: 'PolicyInvalid',
    message: expect.stringContaining('heartbeat') as string,
  });
  expect(refusal({ policy: { retry: { attempts: 5 } } })).toMatchObject({
    type: 'PolicyInvalid',
    message: expect.stringContaining('attempts') as string,
  });
});

test('the docs list every field of the policy', () => {
  const docs = readFileSync(join(__dirname, '..', '..', 'docs', 'reference', 'agents.md'), 'utf8');
  const documented = Array.from(docs.matchAll(/^\| `([\w.]+)` \|/gm), ([, field]) => field);
  expect(documented).toEqual(expect.arrayContaining(Object.keys(POLICY_FIELDS)));
});

test.each<[Record<string, unknown>, string, RegExp]>([
  [{ name: 'Weather' }, 'NameInvalid', /agent name .* got "Weather"/],
  [{ name: '' }, 'NameInvalid', /got ""/],
  [{ name: undefined }, 'NameInvalid', /agent name/],
  [{ name: 'a'.repeat(64) }, 'NameInvalid', /agent name/],
  [{ name: '__proto__' }, 'NameInvalid', /agent name/],
  ...RESERVED_ACTIVITIES.map((name): [Record<string, unknown>, string, RegExp] => [
    { name },
    'NameInvalid',
    new RegExp(`The agent name "${name}" is reserved`),
  ]),
  [{ pool: 'a.b' }, 'NameInvalid', /pool name/],
  [{ pool: 'main' }, 'NameInvalid', /"main"/],
  [{ input: undefined }, 'ConfigInvalid', /`input` of agent "weather".*Standard Schema/],
  [{ output: { parse: () => null } }, 'ConfigInvalid', /`output` of agent "weather"/],
  [{ act: undefined }, 'ConfigInvalid', /`act` of agent "weather"/],
])('%j is rejected', (change, type, message) => {
  expect(refusal(change)).toMatchObject({ type, message: expect.stringMatching(message) as string });
});

test('two agents with the same name are rejected', () => {
  const stores = { artifacts: new FileArtifactStore('/nowhere'), ledger: new MemoryLedger() };
  const twice = [agent('echo', () => 1), agent('echo', () => 2)];
  expect(() => createActivities({ ...stores, agents: twice })).toThrow('Two agents are named "echo"');
});

test('an agent can be named like a member of Object', () => {
  const stores = { artifacts: new FileArtifactStore('/nowhere'), ledger: new MemoryLedger() };
  const agents = [agent('constructor', () => 1), agent('then', () => 2)];
  expect(Object.keys(createActivities({ ...stores, agents }))).toEqual([
    'default',
    'pin',
    'load',
    'constructor',
    'then',
  ]);
});
