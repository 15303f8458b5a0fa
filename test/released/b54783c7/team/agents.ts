/** Agents that write, ask, post notes and vote. */
import { CadreError, defineAgent, modelAgent } from 'cadre';
import { z } from 'zod';
import {
  CLAUDE,
  type Input,
  USER,
  defineWrite,
  describeRole,
  hangInOutage,
  input,
  recordEffect,
  stops,
} from './parts';

const mail = defineWrite('mail');

/** Returns a write tool that throws after its effect. */
function defineFailingWrite(name: string) {
  return {
    ...defineWrite(name),
    run({ guest }: Input): string {
      recordEffect(guest, name);
      throw new Error(`The ${name} got no confirmation`);
    },
  };
}

const tools = {
  ...stops,
  mail,
  wire: defineFailingWrite('wire'),
  reserve: {
    ...defineFailingWrite('reserve'),
    compensate: (call: { input: unknown }) => recordEffect(input.parse(call.input).guest, 'unreserve'),
  },
  upgrade: { ...defineWrite('upgrade'), approval: true },
  browse: { ...defineWrite('browse'), effect: 'read', trusted: false },
  pay: { ...defineWrite('pay'), allowWritesAfterUntrusted: false },
} as const;

export const clerk = modelAgent({
  ...describeRole('clerk'),
  // Instructions of 2 KiB or more are stored in a separate record.
  instructions: `You are the clerk.${' Be polite to each guest.'.repeat(90)}`,
  tools,
});

export const concierge = modelAgent({ ...describeRole('concierge', CLAUDE), memory: { per: USER }, tools });

export const inspector = modelAgent({
  ...describeRole('inspector'),
  tools,
  check(_answer, { warnings = [] }) {
    if (warnings[0] !== undefined) throw new CadreError('WorkRejected', warnings[0].message);
    return undefined;
  },
});

export const cook = modelAgent({
  ...describeRole('cook', CLAUDE),
  input,
  prompt: ({ guest }) => `guest:${guest}`,
  tools,
});

export const host = modelAgent({
  ...describeRole('host'),
  agents: [{ agent: cook, remembers: true, onFailure: 'return' }],
});

export const auditor = modelAgent({
  ...describeRole('auditor'),
  output: z.object({ isCorrect: z.boolean() }),
  tools: { mail },
});

export const librarian = modelAgent({
  ...describeRole('librarian', CLAUDE),
  tools: stops,
  mcp: { camera: { command: 'node', args: ['team/camera.mjs'], tools: { photograph: { effect: 'read' } } } },
});

export const reader = modelAgent({ ...describeRole('reader'), board: true, tools: stops });

export const poster = defineAgent({
  name: 'poster',
  description: 'Posts a note, and fails if the note is a rumour',
  input: z.string(),
  output: z.string(),
  async act(note, { board }) {
    await board.post(note);
    if (note.includes('rumour')) throw new CadreError('WorkRejected', 'The note is wrong');
    return 'posted';
  },
});

export const stranger = defineAgent({
  name: 'stranger',
  description: 'Returns an untrusted text with the given number of words',
  input: input.extend({ words: z.number() }),
  output: z.string(),
  act({ guest, words }) {
    recordEffect(guest, 'stranger');
    return `guest:${guest}${' gossip'.repeat(words)}`;
  },
});

export const surveyor = defineAgent({
  name: 'surveyor',
  description: 'Asks two questions',
  input,
  output: z.array(z.string()),
  async act(_input, { ask }) {
    const review = await ask({ name: 'review', question: 'How was your stay?' });
    const again = await ask({ name: 'again', question: 'Will you return?' });
    return [review.answer, again.answer];
  },
});

function defineVoter(name: string, choice: string) {
  return defineAgent({
    name,
    description: 'Votes',
    input: z.string(),
    output: z.string(),
    act(text) {
      recordEffect(text.replace('guest:', ''), 'ballot');
      return choice;
    },
  });
}

export const optimist = defineVoter('optimist', 'admit');
export const pessimist = defineVoter('pessimist', 'refuse');

export const arbiter = modelAgent({
  ...describeRole('arbiter'),
  output: z.object({ choice: z.string(), reason: z.string() }),
  tools: {
    mail,
    // An arbiter cannot use `once`.
    charge: {
      ...defineWrite('charge'),
      run: ({ guest }: Input) => hangInOutage(guest).then(() => 'charged'),
    },
  },
});
