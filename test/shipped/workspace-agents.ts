/** An agent and a task that need just-bash. The test copies them into the project of `cadre init --model`. */
import { type StoredFolder, defineTask, folder, mergeFolders, modelAgent } from 'cadre';
import { z } from 'zod';

const scribe = modelAgent({
  name: 'scribe',
  description: 'Runs a command',
  instructions: ({ command }) => command,
  input: z.object({ command: z.string(), repo: folder() }),
  output: z.object({ results: z.array(z.string()) }),
  workspace: ({ repo }) => repo,
});

export const agents = [scribe, mergeFolders];

export const tasks = [
  defineTask({
    name: 'revise',
    description: 'Changes two lines of a file in parallel, merges the versions, and shows the result',
    input: z.object({ repo: folder() }),
    async run({ repo: base }, { call }) {
      const run = (command: string, repo: StoredFolder) => call(scribe, { command, repo });
      const edits = await Promise.all([
        run('sed -i s/one/ONE/ notes.txt; touch ignored.log', base),
        run('echo three >> notes.txt', base),
      ]);
      const merged = await call(mergeFolders, { base, versions: edits.map(({ workspace }) => workspace) });
      return (await run('ls; cat notes.txt', merged)).result;
    },
  }),
];
