// A chain with a gate: the story is written only if its outline passes a check.
import { defineTask, defineTeam, modelAgent } from 'cadre';
import { z } from 'zod';

const outliner = modelAgent({
  name: 'outliner',
  description: 'Outlines a story',
  instructions: 'Outline a short story about the idea.',
});

const checker = modelAgent({
  name: 'checker',
  description: 'Checks an outline',
  instructions: 'Check that the outline has a conflict and an ending.',
  output: z.object({ ok: z.boolean(), reason: z.string() }),
});

const writer = modelAgent({
  name: 'writer',
  description: 'Writes a story',
  instructions: 'Write the story from the outline.',
});

export const story = defineTask({
  name: 'story',
  description: 'Writes a story about an idea',
  input: z.object({ idea: z.string() }),
  async run({ idea }, { call }) {
    const outline = await call(outliner, idea);
    const { ok, reason } = await call(checker, outline);
    if (!ok) return { rejected: reason };
    return { story: await call(writer, outline) };
  },
});

export default defineTeam({ agents: [outliner, checker, writer], tasks: [story] });
