// The team of a shop. Each agent has one effect on an external service at WORLD_URL and can undo it.
const { ApplicationFailure } = require('@temporalio/common');
const { defineAgent, defineTeam } = require('cadre');
const { z } = require('zod');

const { WORLD_URL: WORLD, MACHINE: machine } = process.env;

/** Short time limits, so that a pause of a few seconds exceeds them. */
const LIMITS = {
  startToClose: '4s',
  heartbeatTimeout: '1s',
  retry: { initialInterval: '100ms', maximumInterval: '1s', maximumAttempts: 100 },
};

async function post(path, body) {
  const response = await fetch(`${WORLD}/${path}`, {
    method: 'POST',
    body: JSON.stringify({ ...body, machine }),
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`The service returned ${response.status}: ${text}`);
  return JSON.parse(text);
}

/**
 * Requests an effect exactly once. If an earlier attempt has already sent the request, `reconcile` asks the
 * service whether the effect happened. From then on, the service refuses requests of the earlier attempt,
 * which may still be on their way from a paused or disconnected machine.
 */
function effect(what, { once, idempotencyKey: key, attempt, task: saga, step }) {
  return once('effect', () => post('effects', { key, attempt, saga, step, what }), {
    reconcile: async () => {
      const { happened } = await post('questions', { key, attempt });
      return happened ? { done: true, result: {} } : { done: false };
    },
  });
}

const worker = (name, description) =>
  defineAgent({
    name,
    description,
    input: z.object({ fails: z.enum(['before', 'after']).optional() }),
    output: z.object({}),
    policy: LIMITS,
    async act({ fails }, context) {
      if (fails === 'before') throw refusal();
      await effect('done', context);
      if (fails === 'after') throw refusal();
      return {};
    },
    async compensate({ action }, context) {
      // Closes the key, so that the service refuses late requests.
      const { happened } = await post('closed', { key: action });
      if (happened) await effect('undone', context);
    },
  });

function refusal() {
  return ApplicationFailure.nonRetryable('refused on purpose', 'Refused');
}

module.exports = defineTeam({
  leadership: 'elected', // so that the faults also hit a leader
  lease: '1.5 s', // the demo kills leaders, and the default waits 4 s
  cadre: 'fleet',
  agents: [
    worker('stock', 'Reserves the goods'),
    worker('payment', 'Charges the customer'),
    worker('packing', 'Packs the parcel'),
    worker('courier', 'Sends the parcel'),
  ],
});
