// A bank that honours idempotency keys, with one tool or agent of each kind. The first payment to `lost` throws after its effect.
// The first payment to `down` reports a failure after its effect.
import { randomUUID } from 'node:crypto';
import { tool } from 'ai';
import { z } from 'zod';
import { defineAgent, toolContext } from '../../../src';

interface Input {
  readonly to: string;
}
interface Keyed {
  readonly idempotencyKey: string;
}

/** The payments by their keys, and the key of each request. */
export const bank = {
  payments: new Map<string, string>(),
  requests: [] as string[],
  failed: new Set<string>(),
};

export function useBank(): void {
  beforeEach(() => {
    bank.payments.clear();
    bank.failed.clear();
    bank.requests.length = 0;
  });
}

function send({ to }: Input, key: string = randomUUID()): object {
  bank.requests.push(key);
  const isFirst = !bank.failed.has(to);
  bank.failed.add(to);
  if (to === 'refused') throw Object.assign(new Error('The card has expired'), { status: 402 });
  bank.payments.set(key, to);
  if (isFirst && to === 'lost') throw Object.assign(new Error('Gateway timeout'), { status: 504 });
  return { success: !isFirst || to !== 'down' };
}

const input = z.object({ to: z.string() });
const common = { description: 'Pays', input, trusted: true };
const keyed = (given: Input, { idempotencyKey }: Keyed): object => send(given, idempotencyKey);
const keyless = (given: Input): object => send(given);
export const compensate = ({ action }: { readonly action: string }): void =>
  void bank.payments.delete(action);

export const sdkTools = {
  sdk: tool({ inputSchema: input, execute: (given, options) => keyed(given, toolContext(options)) }),
  sdkKeyless: tool({
    inputSchema: input,
    execute: (given, options) => (toolContext(options), keyless(given)),
  }),
  other: tool({ inputSchema: input, execute: keyless }),
};

const marking = tool({
  inputSchema: input,
  execute: (given, options) => keyed(given, toolContext(options)),
  toModelOutput: ({ output }) => ({
    type: Reflect.get(output, 'success') ? 'text' : 'error-text',
    value: JSON.stringify(output),
  }),
});

export const bankTools = {
  own: { ...common, run: keyed },
  ownKeyless: { ...common, run: keyless },
  sdk: { ...sdkTools.sdk, trusted: true },
  sdkKeyless: { ...sdkTools.sdkKeyless, trusted: true },
  marking: { ...marking, trusted: true },
  undoableMarking: { ...marking, trusted: true, compensate },
  undoable: { ...common, run: keyed, compensate },
  undoableKeyless: { ...common, run: keyless, compensate },
  optional: { ...common, run: keyed, onFailure: 'return' },
  repeatable: { ...common, run: keyless, repeatable: true },
  other: { ...common, run: keyless },
  look: { ...common, effect: 'read', run: () => ({ ok: false }) },
  /** Its question shows that the model has got this far without another one. */
  stop: { ...common, effect: 'read', approval: true, run: () => 'ok' },
};

export const makeCoder = (name: string, maximumAttempts: number) =>
  defineAgent({
    ...common,
    name,
    output: z.any(),
    policy: { retry: { maximumAttempts, initialInterval: 1 } },
    act(given, context) {
      // Each attempt of the first call loses its reply.
      if (bank.requests.length < maximumAttempts) bank.failed.delete('lost');
      return keyed(given, context);
    },
  });
