// Uses the real AI SDK with a scripted model on loopback, without a Temporal server.
import { z } from 'zod';
import { ApplicationFailure } from '@temporalio/common';
import { fixFor } from '../../src/core/errors/failures';
import { outcomeOf } from '../../src/core/errors/outcome';
import { modelAgent } from '../../src/models/model-agent';
import { modelFailure } from '../../src/models/call/model-failure';
import type { Script } from '../../src/testing/scripted-model';
import { FileArtifactStore } from '../../src/storage/artifact-store';
import { TemporaryFolder } from '../support/temporary-folder';
import { callScripted, modelOfFile } from './scripted';
import { acceptCutOff } from '../support/accept-cut-off';

const model = modelOfFile();
const folder = TemporaryFolder.ofEachTest();
const newStore = (): FileArtifactStore => new FileArtifactStore(folder.path);

const described = { description: 'an agent', instructions: 'Do what the step says.' } as const;
const city = z.object({ city: z.string(), people: z.number() });

describe('the answer of a model', () => {
  test('is text if there is no schema', async () => {
    const agent = modelAgent({ name: 'plain', model: 'openai/gpt-6-luna', ...described });
    const { output, usage } = await callScripted(model, agent, { topic: 'rain' }, () => ({
      kind: 'answer',
      text: 'It rains.',
      usage: { inputTokens: 100, cachedTokens: 40, outputTokens: 7 },
    }));
    expect(output).toBe('It rains.');
    expect(usage).toMatchObject([
      {
        model: 'openai/gpt-6-luna',
        calls: 1,
        inputTokens: 100,
        cachedTokens: 40,
        outputTokens: 7,
        tokens: 107,
      },
    ]);
    const [{ request } = { request: undefined }] = model.calls;
    expect(request).toMatchObject({
      model: 'gpt-6-luna',
      system: 'Do what the step says.',
      maxOutputTokens: 32_000,
    });
    expect(request?.messages[0]?.text).toBe(
      'Goal: a goal\n\nYour part of it: an instruction\n\nInput:\n{"topic":"rain"}',
    );
    expect(request?.body).toMatchObject({ max_output_tokens: 32_000, store: false });
  });

  test.each([
    'openai/gpt-6-luna',
    'anthropic/claude-sonnet-4-6',
    'anthropic/claude-3-haiku',
    'compatible/any',
  ])('matches the schema, from %s', async (name) => {
    const agent = modelAgent({ name: 'structured', model: name, ...described, output: city });
    const { output } = await callScripted(model, agent, {}, () => ({
      kind: 'answer',
      output: { city: 'Rome', people: 3 },
    }));
    expect(output).toEqual({ city: 'Rome', people: 3 });
    expect(model.calls[0]?.request.system).toContain('"people":{"type":"number"}');
  });

  test.each([
    ['not JSON', { kind: 'answer', text: 'Rome has three' }, /it is not JSON/],
    ['different from the schema', { kind: 'answer', text: '{"city":"Rome"}' }, /people/],
    ['empty', { kind: 'answer', text: '' }, /it was empty/],
  ] as const)('that is %s is sent back with the reason, at most twice', async (_what, bad, reason) => {
    const agent = modelAgent({ name: 'mended', model: 'openai/gpt-6-luna', ...described, output: city });
    const { output, decisions } = await callScripted(model, agent, {}, ({ call }) =>
      model.calls.length < 3 ? bad : { kind: 'answer', output: { city: 'Rome', people: call } },
    );
    expect(output.city).toBe('Rome');
    expect(model.calls).toHaveLength(3);
    expect(model.calls[1]?.request.messages.at(-1)).toMatchObject({
      role: 'user',
      text: expect.stringMatching(reason),
    });
    expect(decisions.map(({ type }) => type)).toEqual(['answerSentBack', 'answerSentBack']);

    const failing = callScripted(model, agent, {}, () => bad);
    await expect(failing).rejects.toMatchObject({ type: 'ModelOutputInvalid', nonRetryable: true });
    expect(model.calls).toHaveLength(3);
  });

  const cut = { kind: 'answer', text: 'It rai', finish: 'length' } as const;

  test('that was cut off is requested again with twice the limit, if no budget prevents it', async () => {
    const agent = modelAgent({ name: 'longer', model: 'openai/gpt-6-luna', ...described });
    await callScripted(model, agent, {}, () => (model.calls.length < 2 ? cut : 'It rains.'));
    expect(model.calls.map(({ request }) => request.maxOutputTokens)).toEqual([32_000, 64_000]);
    // The question is the same. If the model were told that its answer was too long, it would shorten it.
    const [first, second] = model.calls.map(({ request }) => request.messages);
    expect(second).toEqual(first);

    const strict = modelAgent({ name: 'longer', model: 'openai/gpt-6-luna', ...described, output: city });
    const whole = { kind: 'answer', text: '{"city":"Rome","people":3}', finish: 'length' } as const;
    await expect(callScripted(model, strict, {}, () => whole)).rejects.toMatchObject({
      type: 'ModelOutputInvalid',
      message: expect.stringContaining('longer than the maximum of 64000 tokens'),
    });
    expect(model.calls).toHaveLength(2);
  });

  test('that was cut off at the limit of the agent is continued', async () => {
    const limited = modelAgent({
      name: 'limited',
      model: 'openai/gpt-6-luna',
      ...described,
      maxOutputTokens: 100,
    });
    const { output } = await callScripted(model, limited, {}, () => (model.calls.length < 2 ? cut : 'ns.'));
    expect(output).toBe('It rains.');
    expect(model.calls.map(({ request }) => request.maxOutputTokens)).toEqual([100, 100]);
    expect(model.calls[1]?.request.messages.map(({ role }) => role)).toEqual(['user', 'assistant', 'user']);

    const thought = { kind: 'answer', finish: 'length' } as const;
    await expect(callScripted(model, limited, {}, () => thought)).rejects.toMatchObject({
      type: 'ModelOutputInvalid',
      message: expect.stringMatching(/all 100 tokens of `maxOutputTokens`/),
    });
    expect(model.calls).toHaveLength(1);
  });

  test('that starts again instead of continuing fails at once', async () => {
    const limited = modelAgent({
      name: 'limited',
      model: 'compatible/any',
      ...described,
      maxOutputTokens: 9,
    });
    await expect(callScripted(model, limited, {}, () => cut)).rejects.toThrow('repeated it instead');
    expect(model.calls).toHaveLength(2);
  });

  const book = { description: 'Books', input: z.object({ day: z.string() }), run: jest.fn(() => 'done') };
  const makeDesk = (more: object = {}) =>
    modelAgent({
      name: 'desk',
      model: 'compatible/any',
      ...described,
      tools: { book: { ...book, onFailure: 'return' } },
      check: acceptCutOff,
      ...more,
    });
  const listOffers = () => model.calls.map(({ request }) => request.tools.length);
  const booking = { name: 'book', input: { day: 'Friday' } };
  const halfBooking = { name: 'book', input: {} };

  test('after a repair has no tools if it is the last allowed one', async () => {
    const replies = [{ kind: 'answer', toolCalls: [booking] }, '', 'Booked.'] as const;
    await callScripted(model, makeDesk({ maxSteps: 3 }), {}, () => replies[model.calls.length - 1] ?? '');
    expect(listOffers()).toEqual([1, 1, 0]);
  });

  test.each([
    ['an invalid call', [halfBooking], {}, [4096, 8192, 16_384], [1, 1, 1]],
    ['an invalid call at a fixed limit', [halfBooking], { maxOutputTokens: 9 }, [9, 9, 9], [1, 1, 0]],
    ['a valid and an invalid call', [booking, halfBooking], {}, [4096, 8192, 16_384], [1, 1, 0]],
    ['a valid call at a fixed limit', [booking], { maxOutputTokens: 9 }, [9, 9, 9], [1, 1, 0]],
  ])('that was cut off with %s runs no tool', async (_what, toolCalls, more, limits, offers) => {
    book.run.mockClear();
    const script: Script = () => (model.calls.length < 3 ? { ...cut, toolCalls } : 'Not booked.');
    expect((await callScripted(model, makeDesk(more), {}, script)).output).toBe('Not booked.');
    expect(model.calls.map(({ request }) => request.maxOutputTokens)).toEqual(limits);
    expect(listOffers()).toEqual(offers);
    expect(book.run).not.toHaveBeenCalled();
  });

  const error = { code: 500, message: 'Failed to parse input at pos 22: <tool_call>', type: 'server_error' };
  test.each([
    ['a response', { kind: 'raw', status: 500, body: JSON.stringify({ error }) }],
    [
      'a stream',
      { kind: 'raw', contentType: 'text/event-stream', body: `data: ${JSON.stringify({ error })}\n\n` },
    ],
  ] as const)(
    'that the server reports as unparsable in %s gets a repair, and is no outage',
    async (_where, bad) => {
      const replies = [bad, { kind: 'answer', toolCalls: [booking] }, bad, bad, 'Booked.'] as const;
      const { output } = await callScripted(
        model,
        makeDesk(),
        {},
        () => replies[model.calls.length - 1] ?? '',
      );
      expect(output).toBe('Booked.');
      expect(model.calls[1]?.request.messages.at(-1)?.text).toContain('could not parse');
      expect(listOffers()).toEqual([1, 1, 1, 1, 0]);

      const failure = await callScripted(model, makeDesk(), {}, () => bad).catch((thrown: unknown) => thrown);
      expect(failure).toMatchObject({
        type: 'ModelOutputInvalid',
        message: expect.stringContaining('at pos 22'),
      });
      expect(model.calls).toHaveLength(3);
      expect(outcomeOf(modelFailure({ ...error, statusCode: 500 }, 'compatible/any'), 0)).toBe('final');
    },
  );

  test('that is empty is requested again, without two user messages in a row', async () => {
    const agent = modelAgent({ name: 'silent', model: 'compatible/any', ...described });
    await callScripted(model, agent, {}, () => (model.calls.length < 2 ? '' : 'It rains.'));
    const messages = model.calls[1]?.request.messages;
    expect(messages?.map(({ role }) => role)).toEqual(['user']);
    expect(messages?.[0]?.text).toMatch(/^Goal: a goal[^]*it was empty/);
  });

  test('is requested again if a person retries a step with only unusable answers', async () => {
    const artifacts = newStore();
    const agent = modelAgent({ name: 'again', model: 'openai/gpt-6-luna', ...described, output: city });
    const bad = { kind: 'answer', text: 'Rome has three' } as const;
    const attempt = (resolutions: number, script: Script = () => bad) =>
      callScripted(model, agent, {}, script, { artifacts, resolutions });
    const unusable = expect.objectContaining({ type: 'ModelOutputInvalid' }) as unknown;
    await expect(attempt(0)).rejects.toEqual(unusable);
    expect(model.calls).toHaveLength(3);
    // Recorded answers stay valid unless a person decides otherwise.
    await expect(attempt(0)).rejects.toEqual(unusable);
    expect(model.calls).toHaveLength(0);
    await expect(attempt(1)).rejects.toEqual(unusable);
    expect(model.calls).toHaveLength(2);
    await expect(attempt(1)).rejects.toEqual(unusable);
    expect(model.calls).toHaveLength(0);
    const { output } = await attempt(2, () => ({ kind: 'answer', output: { city: 'Rome', people: 3 } }));
    expect(output).toEqual({ city: 'Rome', people: 3 });
    expect(model.calls).toHaveLength(1);
    expect(model.calls[0]?.request.messages.at(-1)).toMatchObject({
      text: expect.stringMatching(/it is not JSON/),
    });
    // A person's earlier `retry` does not repeat calls that have just been made.
    const first = callScripted(model, agent, {}, () => bad, { resolutions: 2 });
    await expect(first).rejects.toEqual(unusable);
    expect(model.calls).toHaveLength(3);
  });

  test("that the provider's filter withheld ends the step at the first call", async () => {
    const agent = modelAgent({ name: 'filtered', model: 'openai/gpt-6-luna', ...described });
    const failing = callScripted(model, agent, {}, () => ({
      kind: 'answer',
      text: 'It',
      finish: 'content-filter',
    }));
    await expect(failing).rejects.toMatchObject({ type: 'ModelRefused', nonRetryable: true });
    expect(model.calls).toHaveLength(1);
  });
});

describe('tools', () => {
  const asks = (name: string, input: unknown) => ({ kind: 'answer', toolCalls: [{ name, input }] }) as const;
  const withTools = (seen: unknown[]) =>
    modelAgent({
      name: 'tooled',
      model: 'openai/gpt-6-luna',
      ...described,
      maxSteps: 5,
      tools: {
        add: {
          description: 'Adds',
          input: z.object({ left: z.number(), right: z.number() }),
          effect: 'read',
          trusted: true,
          run: ({ left, right }, context) => {
            seen.push([left, right, context.idempotencyKey]);
            context.decide({ type: 'added', rationale: `${left} and ${right}` });
            return { sum: left + right };
          },
        },
        fail: {
          description: 'Fails',
          input: z.object({ how: z.string() }),
          effect: 'read',
          run: ({ how }) => {
            if (how === 'plainly') throw new Error('no such page');
            throw ApplicationFailure.retryable('the disk is full', 'DiskFull');
          },
        },
      },
    });

  test('run with an input that matches their schema, and the model gets their results', async () => {
    const seen: unknown[] = [];
    const { output } = await callScripted(model, withTools(seen), {}, ({ turn, messages }) =>
      turn === 1 ? asks('add', { left: 1, right: 2 }) : `it is ${messages.at(-1)?.text}`,
    );
    expect(output).toBe('it is {"sum":3}');
    expect(seen).toEqual([[1, 2, expect.stringMatching(/\/tool-[0-9a-f]{16}-1$/)]]);
  });

  test('do not run with an invalid input, and the model gets the reason', async () => {
    const seen: unknown[] = [];
    await callScripted(model, withTools(seen), {}, ({ turn }) =>
      turn === 1 ? asks('add', { left: 'one', right: 2 }) : 'I give up',
    );
    expect(seen).toEqual([]);
    expect(model.calls[1]?.request.messages.at(-1)?.text).toMatch(/left/);
  });

  test("return their errors to the model, marked, but Temporal's failures end the attempt", async () => {
    const told = await callScripted(model, withTools([]), {}, ({ turn }) =>
      turn === 1 ? asks('fail', { how: 'plainly' }) : 'there is no such page',
    );
    expect(told.output).toBe('there is no such page');
    expect(model.calls[1]?.request.messages.at(-1)?.text).toMatch(
      /^<untrusted id="[0-9a-f]{16}" from="tool fail">\nno such page\n<\/untrusted id="[0-9a-f]{16}">$/,
    );
    const ended = callScripted(model, withTools([]), {}, ({ turn }) =>
      turn === 1 ? asks('fail', { how: 'at all' }) : 'never said',
    );
    await expect(ended).rejects.toMatchObject({ type: 'DiskFull', nonRetryable: false });
    expect(model.calls).toHaveLength(1);
  });

  const printer = (maxResultBytes?: number, trusted = true) =>
    modelAgent({
      name: 'printer',
      model: 'openai/gpt-6-luna',
      ...described,
      tools: {
        print: {
          description: 'Prints so many characters',
          input: z.object({ count: z.number(), fails: z.boolean().optional() }),
          effect: 'read',
          trusted,
          ...(maxResultBytes === undefined ? {} : { maxResultBytes }),
          run: ({ count, fails }) => {
            if (fails) throw new Error('x'.repeat(count));
            return 'ü'.repeat(count);
          },
        },
      },
    });
  const shownOf = async (agent: ReturnType<typeof printer>, input: object): Promise<string> => {
    await callScripted(model, agent, {}, ({ turn }) => (turn === 1 ? asks('print', input) : 'done'));
    return model.calls[1]?.request.messages.at(-1)?.text ?? '';
  };

  test('return up to 256 KiB to the model, with a note about the rest', async () => {
    const kept = 'ü'.repeat(131_072);
    expect(await shownOf(printer(), { count: 131_072 })).toBe(kept);
    expect(await shownOf(printer(), { count: 131_073 })).toBe(`${kept}\n[cut after 262144 of 262146 bytes]`);
  });

  test('can set the size of results and errors, which stay marked when they are cut', async () => {
    // Half of a surrogate pair is left out.
    expect(await shownOf(printer(1025), { count: 1000 })).toBe(
      `${'ü'.repeat(512)}\n[cut after 1025 of 2000 bytes]`,
    );
    expect(await shownOf(printer(1024, false), { count: 2000, fails: true })).toMatch(
      /^<untrusted id="([0-9a-f]{16})" from="tool print">\nx{1024}\n\[cut after 1024 of 2000 bytes\]\n<\/untrusted id="\1">$/,
    );
    expect(await shownOf(printer(Infinity), { count: 200_000 })).toBe('ü'.repeat(200_000));
  });

  test('and answers that are recorded are neither repeated nor paid again by the next attempt', async () => {
    const artifacts = newStore();
    const seen: unknown[] = [];
    const agent = withTools(seen);
    const until = (turns: number) =>
      callScripted(
        model,
        agent,
        {},
        ({ turn }) => {
          if (turn > turns) return { kind: 'error', status: 500 };
          return turn === 4 ? 'done' : asks('add', { left: turn, right: 1 });
        },
        { artifacts, attempt: turns },
      );
    for (const turns of [1, 2, 3]) {
      await expect(until(turns)).rejects.toMatchObject({ type: 'ModelUnavailable', nonRetryable: false });
      // One call that was not recorded yet, and the one that failed.
      expect(model.calls).toHaveLength(2);
    }
    const { output, decisions, usage } = await until(4);
    expect(output).toBe('done');
    expect(model.calls).toHaveLength(1);
    expect(seen).toHaveLength(3);
    expect(usage).toMatchObject([{ calls: 4, unseen: 0 }]);
    // Decisions of the tools belong to the successful attempt, although it ran none of them.
    expect(decisions.map(({ rationale }) => rationale)).toEqual(['1 and 1', '2 and 1', '3 and 1']);
  });

  test('that are called at the same time are recorded in their order', async () => {
    const artifacts = newStore();
    const seen: unknown[] = [];
    const agent = withTools(seen);
    const both = {
      kind: 'answer',
      toolCalls: [1, 2, 3].map((left) => ({ name: 'add', input: { left, right: 0 } })),
    } as const;
    const attempt = (number: number, last: { kind: 'error'; status: number } | string) =>
      callScripted(model, agent, {}, ({ turn }) => (turn === 1 ? both : last), {
        artifacts,
        attempt: number,
      });
    await expect(attempt(1, { kind: 'error', status: 503 })).rejects.toThrow(/503/);
    const { output } = await attempt(2, 'done');
    expect(output).toBe('done');
    expect(model.calls).toHaveLength(1);
    expect(seen).toHaveLength(3);
    expect(model.calls[0]?.request.messages.slice(-3).map(({ text }) => text)).toEqual([
      '{"sum":1}',
      '{"sum":2}',
      '{"sum":3}',
    ]);
  });

  test('that are called until the last step are a failure that is not retried', async () => {
    const failing = callScripted(model, withTools([]), {}, ({ turn }) =>
      asks('add', { left: turn, right: 1 }),
    );
    await expect(failing).rejects.toMatchObject({
      type: 'ModelOutputInvalid',
      message: expect.stringContaining('maxSteps'),
      nonRetryable: true,
    });
    expect(fixFor('ModelOutputInvalid')).toMatch(/only called tools, raise `maxSteps`/);
    expect(model.calls).toHaveLength(5);
    expect(model.calls.map(({ request }) => request.tools.length)).toEqual([2, 2, 2, 2, 0]);
  });

  test('are not offered in the last call, so that the model answers with what it has', async () => {
    const { output, decisions } = await callScripted(model, withTools([]), {}, ({ turn, tools, system }) =>
      tools.length === 0 ? system : asks('add', { left: turn, right: 1 }),
    );
    expect(output).toMatch(/^Do what the step says\.[^]*You cannot call tools any more/);
    expect(decisions.map(({ type }) => type)).toContain('toolsEnded');
  });

  test('are not offered in the last correction, so that the server can enforce the schema', async () => {
    const agent = modelAgent({
      name: 'weak',
      model: 'compatible/any',
      ...described,
      output: city,
      tools: { look: { description: 'Looks', input: z.object({}), effect: 'read', run: () => 'three' } },
    });
    const { output } = await callScripted(model, agent, {}, ({ outputSchema }) =>
      outputSchema === undefined ? 'Rome has three people.' : '{"city":"Rome","people":3}',
    );
    expect(output).toEqual({ city: 'Rome', people: 3 });
    expect(model.calls.map(({ request }) => request.tools.length)).toEqual([2, 2, 0]);
  });

  test('that are called repeatedly with the same input are stopped', async () => {
    const agent = modelAgent({
      name: 'looping',
      model: 'openai/gpt-6-luna',
      ...described,
      tools: {
        search: { description: 'Finds', input: z.object({}), effect: 'read', run: () => 'nothing new' },
      },
    });
    const { output } = await callScripted(model, agent, {}, ({ tools }) =>
      tools.length === 0 ? 'I found nothing.' : asks('search', {}),
    );
    expect(output).toBe('I found nothing.');
    expect(model.calls).toHaveLength(6);
  });

  test('can be called for more steps if a person retries the step', async () => {
    const artifacts = newStore();
    const seen: unknown[] = [];
    const attempt = (resolutions: number, script: Script) =>
      callScripted(model, withTools(seen), {}, script, { artifacts, resolutions });
    const asking = attempt(0, ({ turn }) => asks('add', { left: turn, right: 1 }));
    await expect(asking).rejects.toMatchObject({ type: 'ModelOutputInvalid' });
    const { output } = await attempt(1, () => 'done');
    expect(output).toBe('done');
    expect(model.calls).toHaveLength(1);
    expect(seen).toHaveLength(4);
  });

  test('can ask a person, and run again with the answer', async () => {
    const paid: string[] = [];
    const agent = modelAgent({
      name: 'payer',
      model: 'openai/gpt-6-luna',
      ...described,
      tools: {
        pay: {
          description: 'Pays',
          input: z.object({ amount: z.number() }),
          run: async ({ amount }, context) => {
            const { answer } = await context.ask({ name: 'pay', question: `Pay ${amount}?` });
            return context.once('transfer', () => {
              paid.push(`${amount} ${answer}`);
              return 'paid';
            });
          },
        },
      },
    });
    const script = ({ turn }: { turn: number }) => (turn === 1 ? asks('pay', { amount: 5 }) : 'done');
    const artifacts = newStore();
    const asked = callScripted(model, agent, {}, script, { artifacts });
    await expect(asked).rejects.toMatchObject({
      type: 'QuestionAsked',
      details: expect.arrayContaining([expect.objectContaining({ name: '1.pay' })]),
    });
    const { output, decisions } = await callScripted(model, agent, {}, script, {
      artifacts,
      attempt: 2,
      answers: { '1.pay': 'yes' },
    });
    expect(output).toBe('done');
    expect(paid).toEqual(['5 yes']);
    // The end of a tool that asked a person is known, so no decision says that it may have run twice.
    expect(decisions).toEqual([]);
    expect(model.calls).toHaveLength(1);
  });
});

describe('an error of a provider', () => {
  const agent = modelAgent({ name: 'asker', model: 'openai/gpt-6-luna', ...described });
  test.each([400, 401, 403, 404, 422])('with status %i ends the step at the first call', async (status) => {
    const failing = callScripted(model, agent, {}, () => ({ kind: 'error', status, message: 'no and no' }));
    await expect(failing).rejects.toMatchObject({
      type: 'ModelRefused',
      nonRetryable: true,
      message: `openai/gpt-6-luna answered ${status}: no and no`,
    });
    expect(model.calls).toHaveLength(1);
  });

  test.each([408, 409, 429, 500, 502, 503, 529])(
    'with status %i is retried in the next attempt',
    async (status) => {
      const failing = callScripted(model, agent, {}, () => ({ kind: 'error', status }));
      await expect(failing).rejects.toMatchObject({ type: 'ModelUnavailable', nonRetryable: false });
      expect(model.calls).toHaveLength(1);
    },
  );

  test.each([
    ['a connection that breaks', { kind: 'reset' }],
    ['a body that breaks off', { kind: 'answer', text: 'a long text', cut: { after: 60 } }],
    ['a body that ends too soon', { kind: 'answer', text: 'a long text', cut: { after: 60, how: 'end' } }],
    ['no JSON', { kind: 'raw', body: '<html>' }],
    ['no choices', { kind: 'raw', body: '{"choices":[]}' }],
  ] as const)('that is %s is retried in the next attempt', async (_what, reply) => {
    const failing = callScripted(model, agent, {}, () => reply);
    await expect(failing).rejects.toMatchObject({ type: 'ModelUnavailable', nonRetryable: false });
    expect(model.calls).toHaveLength(1);
  });

  test('is not awaited after the attempt was cancelled', async () => {
    const stop = new AbortController();
    const failing = callScripted(
      model,
      agent,
      {},
      () => {
        stop.abort();
        return { kind: 'hang' };
      },
      { signal: stop.signal },
    );
    await expect(failing).rejects.toMatchObject({ name: 'CancelledFailure' });
  });
});

describe('a definition', () => {
  const define = (changes: object) => () =>
    modelAgent({ name: 'defined', model: 'openai/gpt-6-luna', ...described, ...changes });
  const tool = { description: 'a tool', input: z.object({}), run: () => 1 };

  test.each([
    [{ model: 'gpt-6-luna' }, 'ModelUnknown', /provider\/model/],
    [{ model: 'nobody/gpt' }, 'ModelUnknown', /openai, anthropic/],
    [{ model: 5 }, 'ModelUnknown', /AI SDK 6/],
    [{ instructions: ' ' }, 'ConfigInvalid', /`instructions`/],
    [{ temperature: 3 }, 'ConfigInvalid', /`temperature`.* from 0 to 2, got 3/],
    [{ maxOutputTokens: 0 }, 'ConfigInvalid', /`maxOutputTokens`/],
    [{ maxSteps: 1.5 }, 'ConfigInvalid', /`maxSteps`.* whole number from 1/],
    [
      { output: z.array(city) },
      'ConfigInvalid',
      /`output`.* an object, got the schema of an array. .*z\.object\(/,
    ],
    [{ output: z.string() }, 'ConfigInvalid', /got the schema of a string.* leave out `output` to get text/],
    [{ output: z.union([city, z.object({})]) }, 'ConfigInvalid', /the schema of several types/],
    [{ output: z.unknown() }, 'ConfigInvalid', /the schema of any value/],
    [{ output: 'a text' }, 'ConfigInvalid', /`output`.* Standard Schema/],
    [{ tools: { 'a b': tool } }, 'ConfigInvalid', /A-Z a-z/],
    [{ tools: { a: { ...tool, efect: 'read' } } }, 'PolicyInvalid', /`efect`/],
    [{ tools: { a: { ...tool, effect: 'none' } } }, 'ConfigInvalid', /'read' or 'write'/],
    [{ tools: { a: { ...tool, trusted: 'yes' } } }, 'ConfigInvalid', /tools\.a\.trusted/],
    [
      { tools: { a: { ...tool, maxResultBytes: 1000 } } },
      'ConfigInvalid',
      /tools\.a\.maxResultBytes.* from 1024 to 16777216, or Infinity, got 1000/,
    ],
    [{ tools: { a: { ...tool, description: '' } } }, 'ConfigInvalid', /tools\.a\.description/],
    [{ tools: { a: { ...tool, run: undefined } } }, 'ConfigInvalid', /tools\.a\.run/],
    [
      { tools: { a: { ...tool, input: { '~standard': { validate: () => 1 } } } } },
      'ConfigInvalid',
      /JSON schema/,
    ],
  ])('with an invalid field is rejected (%#)', (changes, type, message) => {
    expect(define(changes)).toThrow(
      expect.objectContaining({ type, message: expect.stringMatching(message) }),
    );
  });

  test("has its model's breaker and 5 attempts of 5 minutes, unless its policy differs", () => {
    expect(define({})().resolvedPolicy).toMatchObject({
      startToClose: 300_000,
      retry: { maximumAttempts: 5 },
      breaker: { key: 'openai/gpt-6-luna', onOpen: 'wait' },
    });
    const changed = define({ policy: { retry: { initialInterval: 5 }, breaker: { key: 'mine' } } })();
    expect(changed.resolvedPolicy).toMatchObject({
      retry: { maximumAttempts: 5, initialInterval: 5 },
      breaker: { key: 'mine' },
    });
  });
});
