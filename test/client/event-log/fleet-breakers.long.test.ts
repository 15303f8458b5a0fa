// Compares the state of breakers, rebuilt from their histories, with their answers to updates and queries and
// with the start of each run.
import { TemporalBreakers } from '../../../src/client/breaker/breakers';
import { readFacts } from '../../../src/client/event-log/history-reader';
import { viewOf } from '../../../src/core/breaker/breaker';
import { BreakerProjection } from '../../../src/core/breaker/breaker-projection';
import type { BreakerCommandKind, BreakerReport } from '../../../src/core/breaker/report';
import { BREAKER_DEFAULTS, type BreakerSettings } from '../../../src/core/breaker/settings';
import type { KeyedBreaker } from '../../../src/core/breaker/start';
import type { HistoryFact } from '../../../src/core/event-log/history-facts';
import { isRecord } from '../../../src/core/values/json';
import { OPERATE_UPDATE, REPORT_UPDATE, breakerId } from '../../../src/core/naming/names';
import { breakerQuery } from '../../../src/workflows/messages';
import { agent } from '../../support/agents';
import { SOAK } from '../../support/size';
import { Random } from '../../support/random';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

const KEY = 'model';
const ROUNDS = 260;
const SETTINGS: readonly BreakerSettings[] = [
  {
    ...BREAKER_DEFAULTS,
    window: { calls: 8 },
    minimumCalls: 3,
    cooldown: 15,
    cooldownMax: 200,
    probes: 2,
    maxProbeTime: 40,
  },
  { ...BREAKER_DEFAULTS, window: { seconds: 5 }, minimumCalls: 2, cooldown: 25, cooldownMax: 25 },
];

let cadre: ServerCadre;
let breakers: TemporalBreakers;
const seed = SOAK ? Date.now() % 100_000 : 1;
const random = new Random(seed);
const permits: string[] = [];
/** Answers to queries, by the length of the history. */
const asked: KeyedBreaker[] = [];
let facts: HistoryFact[];

beforeAll(async () => {
  cadre = await startServerCadre([agent('caller', () => null, { policy: { breaker: { key: KEY } } })]);
  breakers = new TemporalBreakers(cadre.client.temporal, 'cadre');
  for (let round = 0; round < ROUNDS; round += 1) {
    // Some reports are sent together, so that one workflow task handles them.
    await Promise.all(Array.from({ length: random.oneOf([1, 1, 1, 3]) }, tell));
    if (round % 5 === 0) asked.push(await ask());
  }
  facts = [];
  for await (const fact of readFacts(cadre.client.temporal, breakerId('cadre', KEY))) facts.push(fact);
});

afterAll(() => cadre.close());

async function tell(): Promise<void> {
  // A command that does not apply is rejected and leaves no event. The same happens to a report that is too
  // late.
  if (random.between(0, 10) < 2)
    await breakers.operate(KEY, command(), { note: 'a note' }).catch(() => undefined);
  else permits.push(...(await breakers.report(KEY, report()).catch(() => ({ permits: [] }))).permits);
}

function command(): BreakerCommandKind {
  return random.oneOf(['trip', 'reset', 'isolate', 'release', 'release']);
}

function report(): BreakerReport {
  const failures = random.oneOf([0, 1, 2]);
  const probed = permits.splice(0, random.oneOf([0, 1, 2]));
  return {
    settings: random.oneOf([SETTINGS[0], SETTINGS[0], SETTINGS[0], SETTINGS[1]] as BreakerSettings[]),
    calls: [{ calls: 2, failures, slow: 0, began: 20, ended: 0 }],
    ...(failures > 0 ? { error: '529 overloaded' } : {}),
    probes: probed.map((permit) => ({
      permit,
      end: random.oneOf(['ignored', { failed: true, slow: false }, { failed: false, slow: false }] as const),
    })),
    ...(random.between(0, 10) < 1 ? { pacedFor: 5 } : {}),
    refused: random.oneOf([0, 3]),
    wanted: random.oneOf([0, 1, 2]),
    holds: { worker: 'w', turn: asked.length, permits },
  };
}

function ask(): Promise<KeyedBreaker> {
  return cadre.client.temporal.workflow.getHandle(breakerId('cadre', KEY)).query(breakerQuery.name);
}

test('the answer to each update equals the state from the history', () => {
  const projection = new BreakerProjection();
  const kinds = new Map<string, number>();
  const names = new Map<number, string>();
  let began = 0;
  for (const fact of facts) {
    projection.next(fact);
    if (fact.kind === 'workflowTaskStarted') began = fact.time;
    if (fact.kind === 'updateAccepted') names.set(fact.eventId, fact.name);
    if (fact.kind !== 'updateCompleted' || !isRecord(fact.result)) continue;
    const state = projection.keyed?.state;
    if (state === undefined) throw new Error('Nothing was folded');
    const name = names.get(fact.acceptedEventId) ?? '';
    names.delete(fact.acceptedEventId);
    // If one workflow task handled several updates, only the last answer has the rebuilt state.
    if (names.size > 0) continue;
    if (name === OPERATE_UPDATE) expect([seed, state]).toEqual([seed, fact.result]);
    if (name === REPORT_UPDATE) expect([seed, viewOf(state, began)]).toEqual([seed, fact.result['view']]);
    kinds.set(`${name} ${state.phase.kind}`, (kinds.get(`${name} ${state.phase.kind}`) ?? 0) + 1);
  }
  // Every state of a breaker must have occurred, or the test checks too little.
  expect([...kinds.keys()]).toEqual(
    expect.arrayContaining([
      'report closed',
      'report open',
      'report halfOpen',
      'report isolated',
      'operate open',
    ]),
  );
});

test('each run starts with the final state of the previous one', () => {
  const projection = new BreakerProjection();
  let runs = 0;
  for (const fact of facts) {
    const before = projection.keyed;
    projection.next(fact);
    if (fact.kind !== 'workflowStarted' || before === undefined) continue;
    runs += 1;
    expect([seed, projection.keyed]).toEqual([seed, { key: KEY, state: before.state }]);
  }
  expect(runs).toBeGreaterThan(0);
});

test('the answer to a query is a state from the history', () => {
  const projection = new BreakerProjection();
  const states = new Set<string>();
  for (const fact of facts) {
    projection.next(fact);
    states.add(JSON.stringify(projection.keyed));
  }
  const unknown = asked.filter((one) => !states.has(JSON.stringify(one)));
  expect([seed, unknown]).toEqual([seed, []]);
  expect(asked.length).toBeGreaterThan(40);
});

test('the state from the last run equals the state from the first run', () => {
  const whole = new BreakerProjection();
  for (const fact of facts) whole.next(fact);
  const last = facts.findLastIndex(({ kind }) => kind === 'workflowStarted');
  const fromThere = new BreakerProjection();
  for (const fact of facts.slice(last)) fromThere.next(fact);
  expect(fromThere.keyed).toEqual(whole.keyed);
});
