/** Holds the MCP sessions of a model agent while it runs, and returns them to the pool afterwards. */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { AgentContext } from '../../activities/agent-context';
import { readAttemptState } from '../../activities/attempt/attempt-state';
import { MCP_PROGRAMS, type Refusal } from '../../core/breaker/refusal';
import { CadreError } from '../../core/errors/failures';
import { boundaryOf } from '../../core/task/tenant-boundary';
import { isTurn } from '../../core/thread/turn-of-task';
import { canonicalJson } from '../../core/values/json';
import { TurnRecords } from '../../storage/thread/thread-store';
import { CONNECTIONS } from './mcp-connections';
import { type McpServers, needsOwnProcess } from './mcp-server';
import { PROGRAMS_MAXIMUM, ProgramLimit } from './program-limit';
import type { SessionHolder } from './session-lease';
import { Claims } from '../../storage/thread/claims';

/** Longest time in ms for which a step occupies its worker while it waits for programs. */
const WAIT_MAXIMUM = 30_000;
/** Time in ms until the next try, which may reach another worker. */
const RETRY_AFTER = 2000;

interface AgentRun {
  /** The run whose tool has called this agent directly. */
  readonly outer: AgentRun | undefined;
  holder?: SessionHolder;
  freePrograms?: (() => void) | undefined;
}

const LIMIT = new ProgramLimit();
const CURRENT = new AsyncLocalStorage<AgentRun>();

/** Runs an agent that has MCP servers. Its sessions are released when it ends, or when its attempt is aborted. */
export async function withMcpSessions<Output>(
  { signal }: AgentContext,
  act: () => Promise<Output>,
): Promise<Output> {
  const run: AgentRun = { outer: CURRENT.getStore() };
  const release = (isFinished: boolean): void => {
    if (run.holder !== undefined) CONNECTIONS.release(run.holder, isFinished);
    run.freePrograms?.();
    run.freePrograms = undefined;
  };
  const interrupt = (): void => release(false);
  signal.addEventListener('abort', interrupt, { once: true });
  try {
    const output = await CURRENT.run(run, act);
    release(true);
    return output;
  } finally {
    signal.removeEventListener('abort', interrupt);
    interrupt();
  }
}

/**
 * Waits until the agent may start the programs among `servers`, and returns the holder of its sessions. Returns
 * undefined outside {@link withMcpSessions}, as in a rehearsal.
 */
export async function holdSessions(
  servers: McpServers,
  context: AgentContext,
): Promise<SessionHolder | undefined> {
  const run = CURRENT.getStore();
  if (run === undefined || Object.keys(servers).length === 0) return undefined;
  run.holder = await identifyHolder(context);
  const programs = Object.values(servers).filter(needsOwnProcess).length;
  // An agent inside a tool must not wait for the programs of the agent that waits for it.
  if (programs > 0 && !holdsPrograms(run.outer)) run.freePrograms = await reservePrograms(programs, context);
  return run.holder;
}

function holdsPrograms(run: AgentRun | undefined): boolean {
  return run !== undefined && (run.freePrograms !== undefined || holdsPrograms(run.outer));
}

async function identifyHolder(context: AgentContext): Promise<SessionHolder> {
  const { task, step, idempotencyKey, artifacts } = context;
  // Unlike the task's id, its root is never used again. A resumed task keeps it.
  const end = idempotencyKey.lastIndexOf(`/${step}/`);
  const root = end < 0 ? idempotencyKey : idempotencyKey.slice(0, end);
  const start = isTurn(task) ? await new TurnRecords(artifacts, task).start.read() : undefined;
  const thread = start?.kind === 'started' ? await identifyThread(artifacts, start.key) : undefined;
  // All calls of `callAgent` have one root, so only their contexts tell their users apart.
  const owner = canonicalJson([boundaryOf(context), thread ?? [root, context.context]]);
  return { owner, root, step, isInThread: thread !== undefined };
}

/** A thread that starts again after its deletion has the same key, but another epoch. */
async function identifyThread(artifacts: AgentContext['artifacts'], key: string): Promise<string> {
  const first = await new Claims(artifacts, key).readFirst();
  return `${key}/${first?.epoch ?? ''}`;
}

/** After a long wait, the step leaves its worker and waits in its task, without using up an attempt. */
async function reservePrograms(count: number, context: AgentContext): Promise<() => void> {
  const { signal, idempotencyKey } = context;
  const { step, scope } = readAttemptState(context);
  const attempt = idempotencyKey.endsWith('/act') && scope?.isLocal === false ? step?.attempt : undefined;
  const wait = attempt && Math.ceil(Math.max(1, Math.min(WAIT_MAXIMUM, attempt.timeLeft / 2)));
  const patience = new AbortController();
  const timer = wait === undefined ? undefined : setTimeout(() => patience.abort(), wait);
  const free = await LIMIT.reserve(count, AbortSignal.any([signal, patience.signal]));
  clearTimeout(timer);
  if (free !== undefined) {
    attempt?.restartTime();
    return free;
  }
  signal.throwIfAborted();
  const details: Refusal = {
    breaker: MCP_PROGRAMS,
    why: 'paced',
    retryAfter: RETRY_AFTER,
    attemptsUsed: 0,
    ...attempt?.kept(),
    began: true,
  };
  const message = `The worker already runs ${PROGRAMS_MAXIMUM} local MCP servers. Add workers, or set \`shared: true\` on a server that has no state`;
  const refusal = new CadreError('Paced', message, { details });
  attempt?.end(refusal);
  throw refusal;
}
