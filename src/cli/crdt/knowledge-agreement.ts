/**
 * Waits until all replicas of the cadre have the new knowledge of a task that has ended. A task sends it to
 * one replica per agent, and gossip spreads it.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { KnowledgeCheck } from '../../client/crdt/knowledge-check';
import type { CrdtStatus } from '../../client/crdt/knowledge-status';
import type { TaskHandle } from '../../assembly/task-handle';
import { memberFor } from '../../core/crdt/replicas/members';
import { agreementLine } from '../../format/agent';
import type { Output } from '../../cli-kit/output';
import type { Session } from '../../cli-kit/session';

/** Time limit for the replicas to agree, and the interval between two checks, in ms. */
const TIME_LIMIT = 5000;
const INTERVAL = 250;

/** Result of the last check within {@link TIME_LIMIT}. */
export interface Agreement extends KnowledgeCheck {
  /** Duration of the wait in ms. */
  readonly waited: number;
  /** Knowledge of the replicas. Empty if they do not agree. */
  readonly crdts: readonly CrdtStatus[];
}

/**
 * Waits until all replicas have the same knowledge, for 5 s at most. Returns undefined if `task` has sent
 * nothing to its agents, or if there is no answer in time. Never rejects.
 */
export async function agreementAfter(
  task: TaskHandle<unknown>,
  session: Session,
  signal: AbortSignal,
): Promise<Agreement | undefined> {
  // Node may collect AbortSignal.timeout() inside AbortSignal.any() as garbage, and the signal then never
  // aborts.
  const over = new AbortController();
  const end = (): void => over.abort();
  const timer = setTimeout(end, TIME_LIMIT);
  let last: Agreement | undefined;
  const looking = look(task, session, over.signal, (found) => (last = found)).catch(() => undefined);
  const ended = new Promise<void>((resolve) => {
    over.signal.addEventListener('abort', () => resolve(), { once: true });
  });
  signal.addEventListener('abort', end, { once: true });
  if (signal.aborted) end();
  await Promise.race([looking, ended]);
  clearTimeout(timer);
  signal.removeEventListener('abort', end);
  return last;
}

/** Calls `found` with the result of each check, until all replicas agree or `over` aborts. */
async function look(
  task: TaskHandle<unknown>,
  { client, config }: Session,
  over: AbortSignal,
  found: (agreement: Agreement) => void,
): Promise<void> {
  const began = Date.now();
  const { root, agents } = await toldBy(task);
  const [first] = agents;
  if (first === undefined) return;
  // The server may not list replicas that the task has just started.
  const members = agents.map((name) => {
    const replicas = config.agents.find((agent) => agent.name === name)?.replicas ?? 1;
    return memberFor({ name, replicas }, root);
  });
  for (;;) {
    const check = await client.knowledge.check({ members });
    if (check.replicas.length === 0) return;
    const agreement = { ...check, waited: Date.now() - began, crdts: [] };
    found(agreement);
    if (check.agree) {
      const { crdts } = await client.knowledge.read(first);
      return found({ ...agreement, crdts });
    }
    await delay(INTERVAL, undefined, { signal: over });
  }
}

/** Returns the agents to which `task` has sent their decisions and knowledge. */
async function toldBy(task: TaskHandle<unknown>): Promise<{ root: string; agents: readonly string[] }> {
  let root = '';
  let agents: readonly string[] = [];
  for await (const event of task.events()) {
    if (event.type === 'taskStarted') ({ root } = event);
    if (event.type === 'taskResumed') ({ root } = event.snapshot);
    if (event.type === 'remembered') ({ agents } = event);
  }
  return { root, agents };
}

/**
 * Writes the result in one line at the end of a run. Replicas that are only late are no problem: gossip
 * continues after the run.
 */
export function writeAgreement(agreement: Agreement, output: Output): void {
  const { agree, crdts, replicas } = agreement;
  output.line();
  if (agree) {
    output.confirm(agreementLine(agreement, crdts));
  } else if (replicas.some(({ differs }) => differs)) {
    output.warn(`${agreementLine(agreement)} (see \`cadre knowledge --check\`)`);
  } else output.line('  The agents are still exchanging what they learnt (see `cadre knowledge --check`).');
}

/** Returns the result for `--json`. */
export function agreementValue({ agree, waited, replicas }: Agreement): Omit<Agreement, 'crdts'> {
  return { agree, waited, replicas };
}
