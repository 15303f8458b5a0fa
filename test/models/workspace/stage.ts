import { z } from 'zod';
import { type AnyAgent, type StoredFolder, defineTask, defineTeam, folder, modelAgent } from '../../../src';
import type { WorkspaceOptions } from '../../../src/models/workspace/options';
import { type CallTaskOptions, callTask } from '../../../src/testing';
import { MemoryArtifacts } from '../../../src/testing/memory-artifacts';
import { type Move, type Tree, playing, readTree, storeTree } from '../../support/folders';
import { modelOfFile } from '../scripted';

export const artifacts = new MemoryArtifacts();
export const MODEL = 'openai/gpt-6-luna';

/** Returns a store with the same artifacts and no records. All runs of `callTask` have the same names for those. */
export function withoutRecords(): MemoryArtifacts {
  return Object.assign(new MemoryArtifacts(), {
    put: artifacts.put.bind(artifacts),
    get: artifacts.get.bind(artifacts),
  });
}

/** Returns an agent whose moves are under its name. */
export function coder(name: string, workspace: WorkspaceOptions = {}, more: object = {}): AnyAgent {
  return modelAgent({
    name,
    description: name,
    model: MODEL,
    instructions: `${name} works.`,
    input: z.object({ repo: folder() }),
    workspace: { from: ({ repo }) => repo, ...workspace },
    ...more,
  });
}

export function useStage() {
  const model = modelOfFile();
  /** Runs `agent` as a task. `seen`: the results of its tools, as its model read them last. */
  async function work(
    agent: AnyAgent,
    start: Tree | StoredFolder,
    moves: Record<string, readonly Move[]>,
    options: CallTaskOptions = {},
  ) {
    model.becomes(playing(moves));
    model.calls.length = 0;
    const repo = 'artifact' in start ? start : await storeTree(artifacts, start);
    const task = defineTask({
      name: 'work',
      description: 'Works',
      input: z.unknown(),
      run: (input, { call }) => call(agent, input),
    });
    const config = defineTeam({ agents: [agent], tasks: [task] });
    const { result, workspace } = await callTask(
      'work',
      { repo },
      { config, artifacts: withoutRecords(), ...options },
    );
    const last = model.calls.findLast(({ request }) => request.system.startsWith(agent.name));
    const seen = (last?.request.messages ?? []).filter(({ role }) => role === 'tool').map(({ text }) => text);
    return { result, workspace, seen, tree: await readTree(artifacts, workspace) };
  }
  return { model, work };
}
