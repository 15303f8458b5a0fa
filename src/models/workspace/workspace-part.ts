/** The workspace as a part of a model agent: its file and shell tools, and its version in the transcript. */
import type { StoredFolder } from '../../core/values/stored-folder';
import type { TranscriptChange } from '../../storage/transcript/entries';
import type { AgentPart } from '../loop/agent-part';
import type { PartSetup } from '../part-setup';
import { Workspace } from './workspace';

export interface WorkspacePart extends AgentPart {
  readonly workspace: Workspace;
}

/** Throws ConfigInvalid. */
export async function openWorkspacePart<Input, Output>({
  agent: { definition, space },
  input,
  context,
  turn,
  transcript,
  tools,
}: PartSetup<Input, Output>): Promise<WorkspacePart | undefined> {
  if (space === undefined) return undefined;
  const inherited = context.workspace ?? turn?.workspace;
  const workspace = await Workspace.open(definition.name, space, input, transcript.context, inherited);
  // Tool calls wait for the workspace's tools, and delegates merge their changes into it.
  tools.workspace = workspace;
  return {
    workspace,
    tools: { owner: 'the workspace', byName: workspace.makeTools() },
    restore(stored) {
      const version = findVersion(stored);
      const hasCalls = stored.some(({ steps = [] }) => steps.some((step) => (step.tools ?? []).length > 0));
      if (version !== undefined) workspace.restore(version, hasCalls);
    },
    save(stored) {
      const { version } = workspace;
      return version.artifact === findVersion(stored)?.artifact ? {} : { workspace: version };
    },
    close: () => workspace.close(),
  };
}

/** Returns the latest version that the transcript has stored. */
function findVersion(stored: readonly TranscriptChange[]): StoredFolder | undefined {
  return stored.findLast(({ workspace }) => workspace)?.workspace;
}
