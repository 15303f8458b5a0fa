// Five agents on a real server exchange knowledge while their workflow processes are killed. Messages are
// duplicated, delayed and reordered, and every replica keeps starting new runs.
import { setTimeout as delay } from 'node:timers/promises';
import type { Remember } from '../../../src/core/crdt/replicas/replica-messages';
import type { Member } from '../../../src/core/crdt/replicas/members';
import { AgentReplicas, gossipRate, rememberOf, runsOf } from '../../support/agent-replicas';
import { rebuildProblems } from '../../support/agent-rebuild';
import { until } from '../../support/cli';
import { SOAK, rounds } from '../../support/size';
import { OperationLedger, keyOf } from '../../support/operation-ledger';
import { Random } from '../../support/random';

const AGENTS = ['ada', 'ben', 'cyd', ...(SOAK ? ['dov', 'eve'] : [])];
const SEED = Number(process.env['SEED'] ?? 5);
/** Messages per round, each from another task. */
const ROUND_MESSAGES = rounds(60, 100);
/** Rounds in which the workflow process is killed. */
const KILLS = SOAK ? [2, 4] : [2];
/** Minimum number of rounds. There are more if the replicas have not started enough new runs. */
const ROUNDS_MINIMUM = rounds(2, 6);
const CONTINUED_MINIMUM = rounds(1, 5);
const OPERATIONS_MAXIMUM = 5;
/** Interval between two messages in ms: 40 per second. */
const PACE = 25;
/** Number of events after which a run soon ends. */
const RUN_EVENTS = 40;

interface Sending {
  /** Position in the order of sending. A repeated message has its own position. */
  readonly at: number;
  readonly member: Member;
  readonly message: Remember;
  readonly isRepeated: boolean;
}

let cadre: AgentReplicas;
beforeAll(async () => {
  cadre = await AgentReplicas.start({
    agents: AGENTS.map((name) => ({ name })),
    settings: [{ key: 'limit.historyCount.suggestContinueAsNew', value: RUN_EVENTS }],
  });
  await cadre.worker(['agents']);
});
afterAll(() => cadre.close());

const ledger = new OperationLedger(SEED);
const random = new Random(SEED);

let messages = 0;

/** Returns the messages of a round. A fifth of them are repeated, and a tenth are late. */
function sendings(): Sending[] {
  const all = Array.from({ length: ROUND_MESSAGES }, (_none, index) => {
    const count = Math.ceil(random.between(0, OPERATIONS_MAXIMUM));
    const id = `task ${messages++}`;
    const decision = { type: 'noted', rationale: id, task: id, step: 'note' };
    const operations = Array.from({ length: count }, () => ledger.draw());
    const at = index + (random.between(0, 1) < 0.1 ? random.between(2, 40) : 0);
    const message = rememberOf(id, operations, { decisions: [decision] });
    return { at, member: random.oneOf(AGENTS), message, isRepeated: false };
  });
  const repeated = all
    .filter(() => random.between(0, 1) < 0.2)
    .map((one) => ({ ...one, at: one.at + random.between(0, 60), isRepeated: true }));
  return [...all, ...repeated].sort((a, b) => a.at - b.at);
}

test(`${AGENTS.length} agents lose and duplicate nothing (seed ${SEED})`, async () => {
  let host = await cadre.worker(['workflows']);
  const told: Sending[] = [];
  const sent: Promise<void>[] = [];
  let restarted = Promise.resolve();
  for (let round = 1; round <= ROUNDS_MINIMUM || !(await areContinued()); round += 1) {
    for (const [place, sending] of sendings().entries()) {
      told.push(sending);
      sent.push(send(sending));
      if (place % 15 === 14) sent.push(remove(told.slice(-100, -40)));
      if (KILLS.includes(round) && place === ROUND_MESSAGES / 2) {
        host.kill('SIGKILL');
        restarted = restarted.then(async () => void (host = await cadre.worker(['workflows'])));
      }
      await delay(PACE);
    }
    await restarted;
    await Promise.all(sent);
    // On a busy machine, agents handle messages more slowly than they are sent.
    for (const name of AGENTS) await cadre.report(name);
  }

  const milliseconds = await cadre.converged(AGENTS.length);
  const facts = await Promise.all(AGENTS.map((name) => cadre.factsOf(name)));
  const rates = facts.map((one) => gossipRate(one));
  report({
    'ms to agree after the last message': milliseconds,
    operations: ledger.count,
    removals,
    runs: facts.map((one) => runsOf(one).length),
    'gossip a second': rates.map(({ mean }) => Number(mean.toFixed(1))),
    'most gossip in a second': rates.map(({ most }) => most),
    'most events of a run': await Promise.all(
      AGENTS.map(async (name) => Math.max(...(await cadre.eventsPerRun(name)))),
    ),
  });
  // Ten rounds of gossip, on an idle machine.
  if (SOAK) expect(milliseconds).toBeLessThan(10_000);
  for (const name of AGENTS) {
    expect(ledger.problemsOf(await cadre.client.knowledge.read(name))).toEqual([]);
  }
  for (const one of facts) expect(runsOf(one).length).toBeGreaterThan(CONTINUED_MINIMUM);

  const { replicas } = await cadre.client.knowledge.check();
  const [first, ...others] = replicas.map(({ versionVector }) => versionVector);
  for (const other of others) expect(other).toEqual(first);
  // Each operation has a dot, and each replica has one for joining. A removal may find nothing to remove.
  const dots = Object.values(first ?? {}).reduce((sum, count) => sum + count, 0);
  expect(dots).toBeLessThanOrEqual(ledger.count + AGENTS.length);
  expect(dots).toBeGreaterThanOrEqual(ledger.count + AGENTS.length - removals);
}, 180_000);

test('every decision is counted once', async () => {
  const decided: string[] = [];
  for (const name of AGENTS) {
    const { decided: count, remembered } = await cadre.client.agents.read(name);
    const texts: string[] = [];
    for await (const { rationale } of cadre.client.agents.decisions(name)) texts.push(rationale);
    expect(texts).toHaveLength(count);
    expect(remembered).toBeGreaterThanOrEqual(count);
    decided.push(...texts);
  }
  const ids = Array.from({ length: messages }, (_none, index) => `task ${index}`);
  expect(decided.sort()).toEqual(ids.sort());
});

test('no workflow task fails', async () => {
  for (const name of AGENTS) expect(await cadre.failedWorkflowTasks(name)).toEqual([]);
});

test('the state is the same when it is rebuilt from any checkpoint', async () => {
  for (const name of AGENTS) {
    const { problems, compared } = rebuildProblems(await cadre.factsOf(name));
    expect(problems).toEqual([]);
    expect(compared).toBeGreaterThan(rounds(10, 30));
  }
});

async function areContinued(): Promise<boolean> {
  const facts = await Promise.all(AGENTS.map((name) => cadre.factsOf(name)));
  return facts.every((one) => runsOf(one).length > CONTINUED_MINIMUM);
}

async function send({ member, message, isRepeated }: Sending): Promise<void> {
  await tell(member, message);
  if (!isRepeated) ledger.acknowledge(message.operations);
}

/**
 * Sends a message like a task, which repeats rejected messages. A run that ends while its worker dies rejects
 * messages for some seconds.
 */
async function tell(member: Member, message: Remember): Promise<void> {
  const isTold = (): Promise<boolean> =>
    cadre.replicas.remember(member, message).then(
      () => true,
      () => false,
    );
  await until(isTold);
}

let removals = 0;

/** Removes an older entry from a replica, if a worker can return its dots. */
async function remove(told: readonly Sending[]): Promise<void> {
  const candidates = told.flatMap(({ member, message, isRepeated }) =>
    isRepeated
      ? []
      : message.operations.flatMap((operation) => {
          const key = keyOf(operation);
          const unique = operation.name === 'facts' || operation.name === 'owners';
          return key !== undefined && unique ? [{ member, operation, key }] : [];
        }),
  );
  if (candidates.length === 0) return;
  const { member, operation, key } = random.oneOf(candidates);
  const dots = await cadre.dotsOf(member, operation).then(
    (all) => all.get(key),
    () => undefined,
  );
  if (dots === undefined) return;
  const { type, name } = operation;
  const removal = { type, name, remove: key, dots } as Remember['operations'][number];
  await tell(member, rememberOf(`removal ${(removals += 1)}`, [removal]));
  ledger.acknowledge([removal]);
}

function report(measured: Record<string, unknown>): void {
  process.stderr.write(`convergence: ${JSON.stringify(measured)}\n`);
}
