// A schedule polls a mailbox, and starts one task per mail. A mail can wait for a person for days, while the polls
// continue. A loop in one task would reach the limit of 1,000 steps. See docs/guides/schedules.md.
import { defineAgent, defineTask, defineTeam, isCadreError, modelAgent } from 'cadre';
import { CadreClient } from 'cadre/client';
import { z } from 'zod';

const mail = z.object({ id: z.string(), text: z.string() });

/** Replaces a mail service: the unread mails by id, and the sent replies by idempotency key. */
export const unread = new Map([['m1', 'Where is my lamp?']]);
export const sent = new Map<string, string>();

const dispatcher = defineAgent({
  name: 'dispatcher',
  description: 'Starts a task for each unread mail',
  input: z.null(),
  output: z.null(),
  async act() {
    const client = await CadreClient.connect();
    try {
      for (const [id, text] of unread) {
        // The task gets no `parent`, because it would inherit the poll's time limit.
        await client.start('reply', { id, text }, { id: `reply-${id}` }).catch((error: unknown) => {
          // An interrupted poll has already started this task.
          if (!isCadreError(error) || error.type !== 'TaskExists') throw error;
        });
        unread.delete(id);
      }
      return null;
    } finally {
      await client.close();
    }
  },
});

const writer = modelAgent({
  name: 'writer',
  description: 'Drafts a reply',
  instructions: 'Write a short, friendly reply to this mail.',
});

const sender = defineAgent({
  name: 'sender',
  description: 'Sends a reply',
  input: mail,
  output: z.null(),
  act({ id, text }, { idempotencyKey }) {
    sent.set(idempotencyKey, `${id}: ${text}`);
    return null;
  },
});

export const poll = defineTask({
  name: 'poll',
  description: 'Checks the mailbox',
  input: z.object({}),
  schedule: { cron: '@every 1m', input: {}, budget: { wallTime: '5 minutes' } },
  run: (_input, { call }) => call(dispatcher, null),
});

export const reply = defineTask({
  name: 'reply',
  description: 'Answers one mail, after a person has approved the draft',
  input: mail,
  async run({ id, text }, { call }) {
    const draft = await call(writer, text, { trusted: false });
    return call(sender, { id, text: draft }, { approval: true });
  },
});

export default defineTeam({ agents: [dispatcher, writer, sender], tasks: [poll, reply] });
