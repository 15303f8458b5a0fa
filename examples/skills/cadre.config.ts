// An agent with a folder of skills. Its prompt has only their descriptions, and it reads a skill when it needs it.
// cadre run write --request "Notes for 2.1" --skills examples/skills/skills --config examples/skills/cadre.config.ts
import { defineTask, defineTeam, folder, modelAgent, openFolder } from 'cadre';
import { z } from 'zod';

const input = z.object({ request: z.string(), skills: folder() });

const writer = modelAgent({
  name: 'writer',
  description: 'Writes texts with the help of skills',
  input,
  workspace: ({ skills }) => skills,
  async instructions({ skills }, { artifacts }) {
    const files = await openFolder(artifacts, skills);
    const lines = ['If one of these skills fits the request, read its file with read_file and follow it.'];
    for (const { path } of files.entries.filter((entry) => entry.path.endsWith('/SKILL.md'))) {
      // This reads a description of one line. Use a YAML parser for other front matter.
      const description = /^description: *(.+)$/m.exec(String(await files.read(path)))?.[1];
      if (description !== undefined) lines.push(`- ${path}: ${description}`);
    }
    return lines.join('\n');
  },
  prompt: ({ request }) => request,
});

const write = defineTask({
  name: 'write',
  description: 'Writes a text',
  input,
  run: async (given, { call }) => (await call(writer, given)).result,
});

export default defineTeam({ agents: [writer], tasks: [write] });
