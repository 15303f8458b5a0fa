/** The team of the fleet. No agent sets a policy, so all have the defaults. */
import { randomUUID } from 'node:crypto';
import {
  type AgentContext,
  type AgentDefinition,
  ApplicationFailure,
  type RunContext,
  type StoredFolder,
  type Undo,
  defineAgent,
  defineTask,
  defineTeam,
  folder,
  mappedRows,
  modelAgent,
  openFolder,
  readRows,
} from 'cadre';
import { z } from 'zod';
import { recordAttempts } from './attempts';
import { AT_ONCE, type Booking, type Job, type Part } from './program';
import type { Effect, WorldReply, WorldRequest } from './world';

const { MACHINE = '', ATTEMPTS_FILE = '' } = process.env;

const place = z.object({ job: z.string(), id: z.string() });
const order = place.extend({ fails: z.enum(['before', 'after']).optional(), notes: z.string().optional() });
type Place = z.infer<typeof place>;
type EffectContext = Pick<AgentContext, 'once' | 'idempotencyKey' | 'attempt' | 'resolutions'>;

async function post(request: WorldRequest): Promise<WorldReply> {
  const url = `${process.env['WORLD_URL']}/${MACHINE}`;
  const response = await fetch(url, { method: 'POST', body: JSON.stringify(request) });
  if (!response.ok) throw new Error(`The world returned ${response.status}: ${await response.text()}`);
  return (await response.json()) as WorldReply;
}

function describeEffect({ job, id }: Place, what: Effect['what'], context: EffectContext): Effect {
  const { idempotencyKey: key, attempt, resolutions } = context;
  return { job, id, what, key, attempt, resolutions };
}

/** Requests an effect once. After an interruption, it asks the world, which then refuses the earlier attempts. */
async function cause(at: Place, what: Effect['what'], context: EffectContext): Promise<void> {
  const effect = describeEffect(at, what, context);
  await context.once('effect', () => post({ type: 'effect', effect }), {
    async reconcile() {
      const result = await post({ type: 'reconcile', effect });
      return result.happened ? { done: true, result } : { done: false };
    },
  });
}

async function compensate({ input, action }: Undo<Place, string>, context: AgentContext): Promise<void> {
  const { happened } = await post({ type: 'close', job: input.job, id: input.id, key: action });
  if (happened) await cause(input, 'undone', context);
}

const booking: Omit<AgentDefinition<z.infer<typeof order>, string>, 'name'> = {
  description: 'Books something',
  input: order,
  output: z.string(),
  async act(input, context) {
    if (input.fails !== 'before') await cause(input, 'done', context);
    if (input.fails !== undefined) throw ApplicationFailure.nonRetryable('refused on purpose', 'Refused');
    return input.id;
  },
  compensate,
};
const booker = defineAgent({ ...booking, name: 'booker' });
const throttled = defineAgent({ ...booking, name: 'throttled', throttle: { atOnce: AT_ONCE } });

const payer = defineAgent({
  name: 'payer',
  description: 'Pays through a service that only a person can ask for the outcome',
  input: place,
  output: z.string(),
  async act(input, context) {
    const effect = describeEffect(input, 'done', context);
    await context.once('effect', () => post({ type: 'effect', effect }));
    return input.id;
  },
  compensate,
});

const lead = defineAgent({
  name: 'lead',
  description: 'Delegates bookings one after another',
  input: place.extend({ bookings: z.custom<readonly Booking[]>() }),
  output: z.string(),
  async act({ job, id, bookings }, { call }) {
    for (const one of bookings) await call(booker, { job, id: one.id, fails: one.fails });
    return id;
  },
});

const desk = modelAgent({
  name: 'desk',
  description: 'Handles a request',
  model: 'openai/scripted',
  // Each worker has another release, so a step meets new instructions whenever it moves.
  instructions: `Handle the request. Release ${randomUUID()}`,
  agents: [{ agent: booker, allowWritesAfterUntrusted: true }],
  memory: { per: 'customer' },
  tools: {
    count: {
      description: 'Counts a note',
      input: place,
      effect: 'read',
      trusted: true,
      async run({ job, id }, { knowledge }) {
        const counters = [knowledge.counter(job), knowledge.per('customer').counter(job)];
        const before = await Promise.all(counters.map((counter) => counter.value()));
        for (const counter of counters) counter.increment();
        return `count:${id}/${before.join('/')}`;
      },
    },
    lookup: { description: 'Looks it up', input: place, effect: 'read', run: ({ id }) => id },
    notify: {
      description: 'Sends a message',
      input: place,
      approval: true,
      run: (input, context) => cause(input, 'done', context).then(() => 'sent'),
    },
  },
});

const helper = modelAgent({
  name: 'helper',
  description: "Works on a copy of its caller's files",
  model: 'openai/scripted',
  instructions: ({ job, id }) => `Help with request:${job}/${id}`,
  input: place,
  workspace: true,
});

const coder = modelAgent({
  name: 'coder',
  description: 'Works on files',
  model: 'openai/scripted',
  instructions: `Handle the request. Release ${randomUUID()}`,
  agents: [helper],
  workspace: true,
});

const inspector = defineAgent<Place & { workspace: StoredFolder }, null>({
  name: 'inspector',
  description: 'Shows the files of a workspace to the world',
  input: place.extend({ workspace: folder() }),
  output: z.null(),
  async act({ job, id, workspace }, { artifacts }) {
    const version = await openFolder(artifacts, workspace);
    const files: Record<string, string> = {};
    for (const { path } of version.entries) files[path] = (await version.read(path)).toString();
    await post({ type: 'tree', job, id, files });
    return null;
  },
});

const reader = defineAgent({
  name: 'reader',
  description: 'Joins the outputs of a map. Fails like a row, unless that has failed on purpose',
  input: mappedRows<string[]>(),
  output: z.array(z.string()),
  async act(rows, { artifacts }) {
    const used: string[] = [];
    for await (const page of readRows(artifacts, rows)) {
      for (const one of page) {
        if (one.kind === 'completed') used.push(...one.output);
        else if (one.failure.type !== 'Refused')
          throw ApplicationFailure.nonRetryable(one.failure.message, one.failure.type);
      }
    }
    return used;
  },
});

/** Runs a part, and returns the ids of the steps whose results it has used. */
async function runPart(job: string, part: Part, context: RunContext): Promise<string[]> {
  const { call, sleep } = context;
  if ('parts' in part) {
    const running = part.parts.map((one) => runPart(job, one, context));
    return part.kind === 'race' ? Promise.race(running) : (await Promise.all(running)).flat();
  }
  const { id } = part;
  if (part.kind === 'sleep') return sleep(part.ms).then(() => [id]);
  if ('moves' in part) {
    if (part.kind === 'chat') return [await call(desk, `request:${job}/${id}`, { id })];
    const { result, workspace } = await call(coder, `request:${job}/${id}`, { id });
    await call(inspector, { job, id, workspace }, { id: `${id}-tree` });
    return [result];
  }
  if (part.kind === 'map') {
    const items = part.rows.map((parts) => ({ job, parts: parts.map(withoutCatch) }));
    return call(reader, (await context.map(section, items, { id, atOnce: 3 })).rows);
  }
  if (part.kind === 'lead') return [await call(lead, { job, id, bookings: part.bookings }, { id })];
  // If a person skips the step, there is no output.
  if (part.kind === 'pay') return call(payer, { job, id }, { id }).then(() => [id]);
  try {
    const options = { id, ...(part.approval && { approval: true as const }) };
    const notes = part.isLarge && 'x'.repeat(40_000);
    return [
      await call(part.isThrottled ? throttled : booker, { job, id, fails: part.fails, notes }, options),
    ];
  } catch (error) {
    if (part.isCaught) return [];
    throw error;
  }
}

function withoutCatch(part: Part): Part {
  if (part.kind !== 'book') return part;
  const { isCaught: _byMap, ...uncaught } = part;
  return uncaught;
}

interface Section extends Pick<Job, 'parts'> {
  readonly job: string;
}

async function runParts({ job, parts }: Section, context: RunContext): Promise<string[]> {
  const used: string[] = [];
  for (const part of parts) used.push(...(await runPart(job, part, context)));
  return used;
}

const section = defineTask({
  name: 'section',
  description: 'Runs some parts of a program, or a row',
  input: z.custom<Section>(),
  run: runParts,
});

const program = {
  description: 'Runs a random program',
  input: z.custom<Job>(),
  async run({ id: job, parts, called }: Job, context: RunContext): Promise<string[]> {
    if (called === undefined) return runParts({ job, parts }, context);
    return [
      ...(await runParts({ job, parts: parts.slice(0, called.from) }, context)),
      ...(await context.call(section, { job, parts: parts.slice(called.from, called.to) })),
      ...(await runParts({ job, parts: parts.slice(called.to) }, context)),
    ];
  },
};

const errand = defineTask({
  name: 'errand',
  description: 'Runs a program that is given as JSON',
  input: z.object({ json: z.string() }),
  run: ({ json }, context) => program.run(JSON.parse(json) as Job, context),
});

const dispatcher = modelAgent({
  name: 'dispatcher',
  description: 'Starts background jobs',
  model: 'openai/scripted',
  instructions: `Start a job. Release ${randomUUID()}`,
  // Otherwise the input of a job that starts after a notice would be untrusted.
  agents: [{ agent: errand, background: true, trusted: true }],
});

export default defineTeam({
  cadre: 'fleet',
  agents: [booker, throttled, payer, lead, desk, coder, inspector, reader, dispatcher],
  tasks: [
    section,
    errand,
    defineTask({ name: 'program', ...program }),
    defineTask({ name: 'isolated-program', ...program, sharesKnowledge: false }),
    defineTask({ name: 'queued-program', ...program, queue: ({ queue }) => queue?.key ?? '' }),
  ],
  onQuestion: async (event) => void (await post({ type: 'question', event })),
  interceptors: { activity: [recordAttempts(MACHINE, ATTEMPTS_FILE)] },
});
