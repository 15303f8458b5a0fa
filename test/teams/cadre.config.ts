/** The worker of the random teams. The agents get their scripts from the world, and report to it what they are given. */
import { subscribe } from 'node:diagnostics_channel';
import { asyncLocalStorage } from '@temporalio/activity';
import {
  type AgentContext,
  type Board,
  type AnyAgent,
  ApplicationFailure,
  type RunContext,
  defineAgent,
  defineTask,
  defineTeam,
  modelAgent,
} from 'cadre';
import { z } from 'zod';
import type { BoardPlace, BoardPlan, BoardReport } from './board-log';
import { CAST, CHOICES, MAX_STEPS, type Member, OUTPUTS, VOTERS, findProblem } from './cast';
import {
  type Actor,
  BOARD_PREFIX,
  type Entry,
  type Given,
  type Report,
  TASK_HEADER,
  WORKER_HEADER,
  type WriteReply,
  formatReceipt,
} from './ledger';
import { type Call, type Move, type Script, isRacer } from './team';

const place = z.object({ id: z.string() });
type Place = z.infer<typeof place>;
type Context = Omit<AgentContext, 'call' | 'calls' | 'checkpoint' | 'lastCheckpoint'> & { board: Board };

const MODEL = 'openai/scripted';
/** A default breaker needs more calls to open than a step makes. */
const BREAKER = { minimumCalls: 2 };

/** A service that ignores keys cannot find a mail either, so `once` gets no `reconcile`. */
const IGNORES_KEYS = process.env['WORLD_IGNORES_KEYS'] === '1';

subscribe('undici:request:create', (message) => {
  const { request } = message as { request: { addHeader(name: string, value: string): void } };
  request.addHeader(WORKER_HEADER, `${process.pid}`);
  const workflow = asyncLocalStorage.getStore()?.info.workflowExecution?.workflowId ?? '';
  request.addHeader(TASK_HEADER, encodeURIComponent(workflow));
});

const agents = new Map<string, AnyAgent>();

function findAgent(name: string): AnyAgent {
  const agent = agents.get(name);
  if (agent === undefined) throw new Error(`Expected ${name} earlier in the cast`);
  return agent;
}

async function report<Reply>(
  task: string,
  sent: Report | BoardReport | Entry,
  signal?: AbortSignal,
): Promise<Reply> {
  if (sent.type === 'note') void Promise.reject(new Error('A forgotten await must harm no team'));
  const url = `${process.env['WORLD_URL']}/${encodeURIComponent(task)}`;
  // An aborted request may arrive after its undo. Only the tests of stops need that risk, to see a write cut off.
  const abortable = IGNORES_KEYS && signal && { signal };
  const response = await fetch(url, { method: 'POST', body: JSON.stringify(sent), ...abortable });
  if (!response.ok) throw new Error(`The world returned ${response.status}: ${await response.text()}`);
  return (await response.json()) as Reply;
}

function describeActor(agent: string, { id }: Place, { task, step, caller }: Context): Actor {
  return { task, step, agent, move: id, caller: caller ?? 'run' };
}

/** The message of a chat is the name of the world, and the id of the move. */
async function describeTurn(agent: string, message: string, context: Context): Promise<string> {
  const [world = '', id = ''] = message.split(' ');
  await report(context.task, { type: 'enter', world });
  return JSON.stringify(describeActor(agent, { id }, context));
}

function fail(message: string): never {
  throw ApplicationFailure.nonRetryable(message, 'Scripted');
}

/** Ends a write tool with the failure that the world has chosen. A compensated step would retry an ordinary `Error`. */
function failWrite({ error, failsWith }: WriteReply): object {
  if (failsWith === 'result') return { success: false, error };
  throw ApplicationFailure.nonRetryable(error, failsWith === 'timeout' ? 'TimeoutError' : 'Scripted');
}

async function cancel(
  { action }: { readonly action: string },
  { task, signal }: AgentContext,
): Promise<void> {
  const reply = await report<string>(task, { type: 'cancel', key: action }, signal);
  if (reply === 'rejected') fail('The undo was rejected');
  if (reply === 'down')
    throw ApplicationFailure.create({ message: 'The service is down', nextRetryDelay: 10 });
}

/** Writes to a set, and to a register that keeps concurrent values. */
async function note(agent: string, id: string, { task, step, knowledge }: Context): Promise<string> {
  const by = formatReceipt({ step, agent });
  const value = `${by} ${id}`;
  const register = knowledge.multiValueRegister(task);
  const seen = (await register.values()) as string[];
  register.assign(value);
  knowledge.set(task).add(value);
  await report(task, { type: 'note', by, value, seen });
  return 'noted';
}

/** Posts and reads if the world's plan for this place says so. */
async function useBoard(where: BoardPlace, { task, board }: Pick<Context, 'task' | 'board'>): Promise<void> {
  if (!task.startsWith(BOARD_PREFIX)) return;
  const plan = await report<BoardPlan>(task, { type: 'reach', ...where });
  if (plan.note !== undefined) {
    await board.post(plan.note);
    await report(task, { type: 'posted', ...where });
  }
  if (plan.reads) await report(task, { type: 'read', ...where, notes: await board.read() });
}

function useOwnBoard(actor: Actor, name: string, context: Context): Promise<void> {
  const receipt = formatReceipt(actor);
  return useBoard({ owner: receipt, by: receipt, place: name }, context);
}

async function describeWork(actor: Actor, context: Context): Promise<string> {
  if (context.task.startsWith(BOARD_PREFIX)) await report(context.task, { type: 'start', actor });
  await useOwnBoard(actor, 'prompt', context);
  return JSON.stringify(actor);
}

/** Makes a call from code, and returns what the caller is given. */
async function makeCall({ id, agent, isCaught }: Call, call: AgentContext['call']): Promise<Given> {
  try {
    return { move: id, called: agent, value: await call(findAgent(agent), { id }) };
  } catch (error) {
    if (!isCaught) throw error;
    return { move: id, called: agent, failure: (error as Error).message };
  }
}

function defineCode(name: string, { output = 'strict', books }: Member, common: object): AnyAgent {
  return defineAgent({
    ...common,
    name,
    description: name,
    input: place,
    output: OUTPUTS[output],
    trusted: true,
    ...(books && { compensate: cancel }),
    async act(input, context) {
      const actor = describeActor(name, input, context);
      const { rounds, ending } = await report<Script>(context.task, { type: 'start', actor });
      for (const [index, round] of rounds.entries()) {
        await useOwnBoard(actor, `round ${index}`, context);
        await playRound(actor, round, index, context);
      }
      await useOwnBoard(actor, 'the end', context);
      if (ending === 'fails') fail('The reply was lost');
      if (ending === 'outage' || (ending === 'stumbles' && context.attempt === 1))
        throw Object.assign(new Error('The service is down'), { status: 503 });
      const receipt = formatReceipt(actor);
      return { receipt: ending === 'misfits' ? [receipt] : receipt };
    },
  });
}

async function playRound(
  actor: Actor,
  round: readonly Move[],
  index: number,
  context: AgentContext & Context,
): Promise<void> {
  const { task, idempotencyKey, attempt, signal } = context;
  const by = formatReceipt(actor);
  const [move] = round;
  if (move?.kind === 'note') await note(actor.agent, move.id, context);
  if (move?.kind === 'book')
    await report(task, { type: 'book', by, owner: by, key: idempotencyKey, attempt }, signal);
  if (move?.kind === 'mail') {
    const mail = { by, id: move.id, channel: `once ${move.id}`, key: `${idempotencyKey}/${move.id}` };
    const reconcile = async () => {
      const isSent = await report<boolean>(task, { type: 'findMail', key: mail.key });
      return isSent ? ({ done: true, result: 'sent' } as const) : ({ done: false } as const);
    };
    await context.once(
      move.id,
      () => report(task, { type: 'mail', ...mail }, signal),
      IGNORES_KEYS ? {} : { reconcile },
    );
  }
  if (move?.kind !== 'call') return;
  const given = await Promise.all((round as Call[]).map((one) => makeCall(one, context.call)));
  await report(task, { type: 'given', by, round: index, given });
}

function makeTools(agent: string, { approvals = [], guardsMail, looksByMail }: Member) {
  const write = {
    description: 'Writes',
    input: place.extend({ losesReply: z.boolean().optional(), onlyLooks: z.boolean().optional() }),
    trusted: true,
    // A question of the trust rule would hide a missing question of a replacement.
    allowWritesAfterUntrusted: true,
  };
  type Input = z.infer<typeof write.input>;
  return {
    look: {
      description: 'Reads',
      input: place,
      trusted: true,
      effect: 'read' as const,
      run: () => 'Nothing new',
    },
    note: {
      description: 'Saves a note',
      input: place,
      trusted: true,
      effect: 'read' as const,
      run: ({ id }: Place, context: Context) => note(agent, id, context),
    },
    mail: {
      ...write,
      approval: approvals.includes('mail'),
      allowWritesAfterUntrusted: !guardsMail,
      ...(looksByMail && { effect: ({ onlyLooks }: Input) => (onlyLooks ? 'read' : 'write') }),
      async run({ id, losesReply, onlyLooks }: Input, context: Context) {
        if (onlyLooks) return 'Nothing new';
        const { task, step, idempotencyKey: key, signal } = context;
        const by = formatReceipt({ step, agent });
        const reply = await report<WriteReply>(
          task,
          { type: 'mail', by, id, channel: 'tool', key, losesReply },
          signal,
        );
        await useBoard({ owner: by, by, place: `mail ${id}`, move: id }, context);
        if (reply.error === undefined) return reply.confirmation;
        if (reply.failsWith === 'result') return failWrite(reply);
        throw Object.assign(new Error(reply.error), reply.failsWith && { code: 'ETIMEDOUT' });
      },
    },
    book: {
      ...write,
      approval: approvals.includes('book'),
      async run({ id, losesReply }: Input, context: Context) {
        const { task, step, caller = '', idempotencyKey: key, signal } = context;
        const by = formatReceipt({ step, agent: 'book' });
        const owner = formatReceipt({ step: caller, agent });
        const reply = await report<WriteReply>(
          task,
          { type: 'book', by, owner, id, key, losesReply },
          signal,
        );
        await useBoard({ owner, by, place: `book ${id}`, move: id }, context);
        return reply.error === undefined ? by : failWrite(reply);
      },
      compensate: cancel,
    },
  };
}

/** The default of code agents. With that of model agents, a kill would take 16 s longer. */
const HEARTBEAT_TIMEOUT = '15s';

function defineModel(name: string, member: Member, common: object): AnyAgent {
  const { output, fallback, delegates = {}, handoffs = [], calls, checks, approvals = [] } = member;
  const schema: z.ZodType<Place | string> = member.chats ? z.string() : place;
  return modelAgent({
    ...common,
    name,
    description: name,
    model: MODEL,
    input: schema,
    ...(output && { output: OUTPUTS[output] }),
    instructions: (input: Place | string, context: Context) =>
      typeof input === 'string'
        ? describeTurn(name, input, context)
        : describeWork(describeActor(name, input, context), context),
    // An outage of one step must not open the breaker of another.
    ...(fallback && {
      prepare: (input: Place | string, { task }: Context) => ({ breaker: `${task}-${(input as Place).id}` }),
    }),
    maxSteps: MAX_STEPS,
    tools: makeTools(name, member),
    ...(member.board && { board: true }),
    agents: Object.entries(delegates).map(([one, onFailure]) => ({
      agent: findAgent(one),
      onFailure,
      ...(CAST[one]?.kind === 'code' && { allowWritesAfterUntrusted: true }),
      ...(approvals.includes(one) && { approval: {} }),
      ...(member.remembers?.includes(one) && { remembers: true }),
    })),
    handoffs,
    ...(calls && { calls }),
    ...(checks && {
      check: (_output: unknown, work: { calls: Readonly<Record<string, number>>; cutOff?: unknown }) =>
        findProblem(work.calls, Boolean(work.cutOff)),
    }),
  });
}

for (const [name, member] of Object.entries(CAST)) {
  const { kind, skill, fallback } = member;
  const common = {
    ...(skill && { skills: [skill] }),
    policy: {
      heartbeatTimeout: HEARTBEAT_TIMEOUT,
      ...(fallback && { breaker: { key: name, ...BREAKER }, onOpen: { fallback: findAgent(fallback) } }),
    },
  };
  agents.set(name, (kind === 'code' ? defineCode : defineModel)(name, member, common));
}

const voters = VOTERS.map((name) =>
  modelAgent({
    name,
    description: name,
    model: MODEL,
    policy: { heartbeatTimeout: HEARTBEAT_TIMEOUT },
    input: place,
    output: z.object({ choice: z.string(), reason: z.string() }),
    instructions: (input, context) => JSON.stringify(describeActor(name, input, context)),
  }),
);

/** `run` must not do I/O, so this step reports what it has been given. */
const witness = defineAgent({
  name: 'witness',
  description: 'Reports the results of a round',
  input: z.custom<{ round: number; given: Given[] }>(),
  output: z.null(),
  async act(input, context) {
    await report(context.task, { type: 'given', by: 'run', ...input });
    await useBoard({ owner: 'run', by: 'run', place: `round ${input.round}` }, context);
    return null;
  },
});

async function makeMove(move: Move, { call }: RunContext): Promise<Given> {
  if (move.kind !== 'vote') return makeCall(move as Call, call);
  const vote = { move: move.id, called: 'vote' };
  const rule = move.quorum && { quorum: move.quorum, requireQuorum: true };
  return call(voters, { id: move.id }, { choices: CHOICES, ...rule }).then(
    (value) => ({ ...vote, value }),
    (error: Error) => ({ ...vote, failure: error.message }),
  );
}

/** Returns the first success, or nothing if all calls fail. Adds each success to `finishers`, also a later one. */
function race(calls: readonly Call[], { call }: RunContext, finishers: Given[]): Promise<Given[]> {
  const running = calls.map(async ({ id, agent }) => {
    const given = { move: id, called: agent, value: await call(findAgent(agent), { id }) };
    finishers.push(given);
    return [given];
  });
  return Promise.any(running).catch(() => []);
}

/** Like {@link race}, but only the winner's result reaches any code. Its receipt tells which call has won. */
async function raceForOne(calls: readonly Call[], { call }: RunContext): Promise<Given[]> {
  const controller = new AbortController();
  const { signal } = controller;
  const running = calls.map(({ id, agent }) => call(findAgent(agent), { id }, { id: `race-${id}`, signal }));
  const value = await Promise.any(running).catch(() => null);
  if (calls[0]?.losers === 'aborted') controller.abort();
  const winners = calls.filter(({ id }) => JSON.stringify(value).includes(`@race-${id})`));
  return winners.map(({ id, agent }) => ({ move: id, called: agent, value }));
}

async function playScript({ rounds, ending }: Script, context: RunContext): Promise<Given[]> {
  const finishers: Given[] = [];
  for (const [round, moves] of rounds.entries()) {
    context.stream(`round ${round}\n`);
    const given = moves.every(isRacer)
      ? await (moves[0]?.losers ? raceForOne(moves, context) : race(moves, context, finishers))
      : await Promise.all(moves.map((move) => makeMove(move, context)));
    await context.call(witness, { round, given });
  }
  return ending === 'fails' ? fail('The task gives up') : [...finishers];
}

const herald = defineAgent({
  name: 'herald',
  description: 'Takes a request that each worker words differently',
  input: z.string(),
  output: z.null(),
  act: () => null,
});

const job = defineTask({
  name: 'job',
  description: 'Plays the script of a team',
  input: z.custom<Script & { rewords: boolean }>(),
  async run(script, context) {
    // The worker after a kill acts as a deployment.
    if (script.rewords) await context.call(herald, `Hello from ${process.pid}`);
    return playScript(script, context);
  },
});

const usher = defineAgent({
  name: 'usher',
  description: 'Reports the world of a row',
  input: z.string(),
  output: z.null(),
  act: (world, { task }) => report<null>(task, { type: 'enter', world }),
});

const rowInput = z.custom<{ world: string; script: Script }>();

const row = defineTask({
  name: 'row',
  description: 'Plays the script of a team in a batch',
  input: rowInput,
  async run({ world, script }, context) {
    await context.call(usher, world);
    return playScript(script, context);
  },
});

const mapped = defineTask({
  name: 'mapped',
  description: 'Runs one row',
  input: rowInput,
  async run(input, { map }) {
    const { failed } = await map(row, [input]);
    return failed > 0 ? fail('The row has failed') : [];
  },
});

const reader = defineAgent({
  name: 'reader',
  description: 'Reads the knowledge that a task has saved',
  input: place,
  output: z.unknown(),
  act: async ({ id }, { knowledge }) => ({
    set: await knowledge.set(id).values(),
    register: await knowledge.multiValueRegister(id).values(),
  }),
});

const read = defineTask({
  name: 'read',
  description: 'Shows what a later task sees',
  input: place,
  run: (input, { call }) => call(reader, input),
});

export default defineTeam({
  agents: [...agents.values(), ...voters, witness, herald, usher, reader],
  tasks: [job, row, mapped, read],
  onQuestion: (event) => report(event.task, { type: 'question', event }),
});
