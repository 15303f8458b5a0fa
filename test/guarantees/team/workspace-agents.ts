/** The agents of the rows of workspaces. They pass a folder from step to step. */
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import {
  type AgentContext,
  type AnyAgent,
  type StoredFolder,
  defineAgent,
  modelAgent,
  openFolder,
  storeFolder,
} from 'cadre';
import { z } from 'zod';
import type { StepInput } from './job';
import { MODEL_POLICY } from './model-policy';

const input = z.object({ cell: z.string(), id: z.string(), previous: z.unknown() });

/** Returns the text of each file, by path. */
async function readFiles({ artifacts }: AgentContext, folder: StoredFolder): Promise<Record<string, string>> {
  const version = await openFolder(artifacts, folder);
  const files: Record<string, string> = {};
  for (const { path } of version.entries) files[path] = (await version.read(path)).toString();
  return files;
}

const uploads = {
  description: 'Stores the folder `repo`',
  input,
  output: z.custom<StoredFolder>(),
  act: (_step: StepInput, { artifacts }: AgentContext) => storeFolder(artifacts, join(__dirname, 'repo')),
};

/** Makes an agent with the default sandbox and default retries. Its model runs `Service.commands`. */
function coder(name: string, instructions: string): AnyAgent {
  return modelAgent({
    name,
    description: name,
    model: 'openai/scripted',
    instructions,
    input,
    policy: MODEL_POLICY,
    workspace: ({ previous }) => previous as StoredFolder,
  });
}

export const workspaceAgents: readonly AnyAgent[] = [
  defineAgent<StepInput, StoredFolder>({ name: 'uploader', ...uploads }),
  defineAgent<StepInput, StoredFolder>({
    name: 'lender',
    ...uploads,
    // Reports the files that the uploaded version has after the later steps.
    async compensate({ input: { cell, id }, output }, context) {
      const files = output && (await readFiles(context, output));
      const body = JSON.stringify({ cell, name: `${id} undo`, files });
      await fetch(process.env['SERVICE_URL'] ?? '', { method: 'POST', body });
    },
  }),
  coder('coder', 'Run the commands, then answer.'),
  // Each process has other instructions, so each restart is a deployment.
  coder('released-coder', `Run the commands, then answer. Release ${randomUUID()}`),
  defineAgent<StepInput, unknown>({
    name: 'inspector',
    description: 'Returns the files that the step before has left',
    input,
    output: z.unknown(),
    act: ({ previous }, context) => readFiles(context, (previous as { workspace: StoredFolder }).workspace),
  }),
];
