// The team of a small publisher. Effects go to an external service at WORLD_URL. Findings and decisions stay
// in the shared knowledge.
const { ApplicationFailure } = require('@temporalio/common');
const { defineAgent, defineTeam } = require('cadre');
const { z } = require('zod');

const WORLD = process.env.WORLD_URL ?? 'http://127.0.0.1:8397';
const FACTS = ['harbour', 'tides', 'weather', 'lights', 'wrecks'];
const QUICK = { heartbeatTimeout: '1s', retry: { initialInterval: '100ms', maximumAttempts: 5 } };

async function ask(path, { signal, body } = {}) {
  const response = await fetch(`${WORLD}/${path}`, {
    ...(body === undefined
      ? {}
      : { method: 'POST', body: JSON.stringify({ ...body, worker: process.pid, at: Date.now() }) }),
    ...(signal === undefined ? {} : { signal }),
  });
  const text = await response.text();
  if (response.ok) return JSON.parse(text);
  if (response.status === 410) throw ApplicationFailure.nonRetryable(text, 'OutOfOrder');
  throw ApplicationFailure.create({ message: text, type: 'WorldUnavailable' });
}

/**
 * Requests an effect exactly once. The service does not detect duplicates. So if an earlier attempt was
 * interrupted, `reconcile` asks the service whether the effect already happened.
 */
function effect(what, { once, idempotencyKey: key, step, term }) {
  return once('effect', () => ask('effects', { body: { key, step, what, term } }), {
    reconcile: async () => {
      const { count } = await ask(`effects?key=${encodeURIComponent(key)}`);
      return count > 0 ? { done: true, result: { what } } : { done: false };
    },
  });
}

/** Undoes the effect with the key `action`, if there is one. */
async function takeBack({ action }, { once, step }) {
  const find = () => ask(`effects?key=${encodeURIComponent(action)}`);
  const { count } = await find();
  if (count === 0) return;
  await once('undo', () => ask('undone', { body: { key: action, step } }), {
    reconcile: async () => ((await find()).undone > 0 ? { done: true, result: {} } : { done: false }),
  });
}

const planner = defineAgent({
  name: 'planner',
  description: 'Has facts bought side by side, and each reviewed',
  input: z.object({ goal: z.string() }),
  output: z.any(),
  act: () => ({
    steps: [
      { id: 'archive', agent: 'archivist', instruction: 'look into the archive', input: { fact: 'archive' } },
      ...FACTS.map((fact) => ({
        id: fact,
        agent: 'reporter',
        instruction: `find out: ${fact}`,
        input: { fact },
      })),
      ...['archive', ...FACTS].map((fact) => ({
        id: `review-${fact}`,
        agent: 'reviewer',
        instruction: `review: ${fact}`,
        input: { fact, found: { $output: fact } },
        needs: FACTS,
      })),
    ],
  }),
});

/** Runs on the leader and assigns a failed step to another agent. The service takes a while to answer. */
const assigner = defineAgent({
  name: 'assigner',
  description: 'Asks the desk who else could do it',
  input: z.object({ step: z.object({ id: z.string() }) }),
  output: z.object({ agent: z.string(), reason: z.string() }),
  act: ({ step }, { signal, term }) => ask('desk', { signal, body: { step: step.id, term } }),
});

const archivist = defineAgent({
  name: 'archivist',
  description: 'Looks into the archive',
  skills: ['facts'],
  input: z.object({ fact: z.string() }),
  output: z.object({ fact: z.string() }),
  act() {
    throw ApplicationFailure.nonRetryable('the archive is closed', 'ArchiveClosed');
  },
});

const reporter = defineAgent({
  name: 'reporter',
  description: 'Buys a fact, and has all agents know it',
  skills: ['facts'],
  input: z.object({ fact: z.string(), title: z.string().optional() }),
  output: z.object({ fact: z.string() }),
  policy: QUICK,
  async act({ fact, title }, context) {
    await effect(`buy ${fact}`, context);
    context.knowledge.set('facts').add(fact);
    if (title !== undefined) context.knowledge.multiValueRegister('title').assign(title);
    return { fact };
  },
});

const reviewer = defineAgent({
  name: 'reviewer',
  description: 'Has a model review a fact',
  skills: ['review'],
  input: z.object({ fact: z.string(), found: z.object({ fact: z.string() }) }),
  output: z.object({ verdict: z.string() }),
  policy: {
    ...QUICK,
    // The cooldown is longer than the 5 s in which all workers learn that the breaker is open.
    breaker: { key: 'model', window: { calls: 3 }, minimumCalls: 3, cooldown: '7s', maxProbeTime: '10s' },
  },
  async act({ fact }, { signal, idempotencyKey: key, decide }) {
    const { verdict } = await ask('model', { signal, body: { key, fact } });
    decide({ type: 'reviewed', rationale: `${fact} is ${verdict}` });
    return { verdict };
  },
});

/** Defines an agent whose effect can be undone. */
const undoable = (name, description) =>
  defineAgent({
    name,
    description,
    input: z.object({ of: z.string() }),
    output: z.object({ what: z.string() }),
    policy: QUICK,
    act({ of }, context) {
      // This fact disappears if the step is undone.
      context.knowledge.set('facts').add(`${name} has ${of}`);
      return effect(`${name} ${of}`, context);
    },
    compensate: takeBack,
  });

module.exports = defineTeam({
  lease: '1.5 s', // the demo kills the leader, and the default waits 4 s
  agents: [
    planner,
    assigner,
    archivist,
    reporter,
    reviewer,
    undoable('stock', 'Reserves paper'),
    undoable('payment', 'Pays for it'),
    undoable('press', 'Prints'),
  ],
});
