// An agent with a folder of skills. Its prompt has only their descriptions, and it reads a skill when it needs it.
// To use it in your project, copy this folder, and run `npm install yaml`. Set CADRE_MODEL and its key, and run:
// cadre run write --request "Notes for 2.1" --config examples/skills/cadre.config.ts
import { join } from 'node:path';
import { defineTask, defineTeam, modelAgent } from 'cadre';
import { z } from 'zod';
import { loadSkills } from './load-skills';

/** Replaces a publishing service: the published texts by idempotency key. */
export const published = new Map<string, string>();

const { list, readSkill } = loadSkills(join(__dirname, 'skills'));

const writer = modelAgent({
  name: 'writer',
  description: 'Writes texts with the help of skills',
  instructions: `Write the requested text, publish it, and answer with it.
If one of these skills fits the request, first read it with readSkill, and follow it.
${list}`,
  tools: {
    readSkill,
    publish: {
      description: 'Publishes a text',
      input: z.object({ text: z.string() }),
      trusted: true,
      run({ text }, { idempotencyKey }) {
        published.set(idempotencyKey, text);
        return 'published';
      },
    },
  },
});

const write = defineTask({
  name: 'write',
  description: 'Writes and publishes a text',
  input: z.object({ request: z.string() }),
  run: ({ request }, { call }) => call(writer, request),
});

export default defineTeam({ agents: [writer], tasks: [write] });
