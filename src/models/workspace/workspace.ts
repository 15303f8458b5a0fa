/**
 * The workspace of a model agent in one attempt.
 *
 * 1. The current version comes from the transcript, and from the records of the tool calls after it.
 * 2. The workspace tools of an answer run first, one after another. Its other tools and its delegates then start
 *    together, with the resulting version.
 * 3. The changes of delegates are merged in the order of the answer, so every attempt gets the same version.
 */
import { setImmediate } from 'node:timers/promises';
import { z } from 'zod';
import type { AgentContext } from '../../activities/agent-context';
import { invalid } from '../../activities/definition/agent-fields';
import { failureInfo } from '../../core/errors/failure-info';
import { CadreError } from '../../core/errors/failures';
import {
  type StoredFolder,
  type WithWorkspace,
  isStoredFolder,
  isWithWorkspace,
} from '../../core/values/stored-folder';
import { type Conflict, mergeVersions } from '../../storage/folder/merge';
import { FolderVersion } from '../../storage/folder/version';
import type { ToolRecord, ToolWorkspace, WorkspaceResult } from '../tools/tool-types';
import { FILE_TOOLS, type VersionTool } from './file-tools';
import { SHELL_TOOL, type WorkspaceSettings } from './options';
import { checkJustBash, justBash } from './sandboxes/just-bash';
import { Shell, isRefusal } from './shell';
import { IgnoreRules } from '../../storage/folder/ignore-rules';
import { digest } from '../../util/digest';
import { oneLine } from '../../core/text/one-line';
import type { AnyTools } from '../tools/model-tools';
import { wording } from '../../util/wording';

const COMMAND = z.object({ command: z.string().min(1) });
const CONFLICTS_SHOWN = 50;

export class Workspace implements ToolWorkspace {
  private readonly shell: Shell;
  private readonly ownTools: Readonly<Record<string, VersionTool>>;
  private opened: FolderVersion | undefined;
  /** The version with the changes of the latest answer's delegates. Each of them starts from `version`. */
  private merged: FolderVersion | undefined;
  /** Settle when the last workspace tool, and the last merge, have ended. */
  private lastTool: Promise<unknown> = Promise.resolve();
  private lastMerge: Promise<unknown> = Promise.resolve();

  private constructor(
    private readonly settings: WorkspaceSettings,
    private readonly context: AgentContext,
    public version: StoredFolder,
  ) {
    this.shell = new Shell({ ...settings, sandbox: settings.sandbox ?? justBash }, context);
    const bash: VersionTool<{ command: string }> = {
      description: wording(describeShell(settings), {
        isSimulated: settings.sandbox === undefined,
        network: settings.network === true,
        timeLimit: settings.timeLimit,
      }),
      input: COMMAND,
      rights: settings.rights,
      run: ({ command }, opened) => this.shell.run(command, opened),
    };
    this.ownTools = { ...FILE_TOOLS, [SHELL_TOOL]: bash };
    // An agent that waits for a delegate or a person never returns.
    context.signal.addEventListener('abort', () => void this.close(), { once: true });
  }

  /** `inherited`: the version of the caller, or of the turn before. Throws ConfigInvalid. */
  static async open(
    agent: string,
    settings: WorkspaceSettings,
    input: unknown,
    context: AgentContext,
    inherited: StoredFolder | undefined,
  ): Promise<Workspace> {
    if (settings.sandbox === undefined) checkJustBash(agent);
    const { call: _call, ...reading } = context;
    const given: unknown = inherited ?? (await settings.from?.(input, reading));
    if (given !== undefined && !isStoredFolder(given))
      throw invalid(
        agent,
        'workspace',
        'a function that returns a stored folder, such as a field of folder()',
        given,
      );
    return new Workspace(settings, context, given ?? (await storeEmpty(context)));
  }

  makeTools(): AnyTools {
    const tools = Object.entries(this.ownTools).map(([name, { description, input, rights, run }]) => {
      const onVersion = (given: unknown): Promise<WorkspaceResult> => this.runTool(run, given);
      return [name, { ...rights, description, input, run: onVersion }] as const;
    });
    return Object.fromEntries(tools);
  }

  /** Returns the output of the step. `isHanded`: true if another agent has given the answer. */
  addTo(answer: unknown, isHanded: boolean): WithWorkspace<unknown> {
    this.takeMerges();
    return isHanded && isWithWorkspace(answer) ? answer : { result: answer, workspace: this.version };
  }

  takeMerges(): void {
    [this.version, this.merged] = [this.merged?.reference ?? this.version, undefined];
  }

  has(tool: string): boolean {
    return Object.hasOwn(this.ownTools, tool);
  }

  restore(version: StoredFolder, hasCalls: boolean): void {
    this.version = version;
    this.shell.hasLostSandbox ||= hasCalls;
  }

  noteRecord(tool: string, { workspace }: ToolRecord): void {
    if (workspace === undefined) return;
    this.version = workspace;
    // The flag is read only when a sandbox is opened.
    this.shell.hasLostSandbox ||= tool === SHELL_TOOL;
  }

  inOrder<Result>(tool: string, start: () => Promise<Result>): Promise<Result> {
    // The pause lets the AI SDK start all calls of the answer.
    if (!this.has(tool)) return setImmediate().then(() => this.lastTool.then(start));
    const result = this.lastTool.then(start);
    this.lastTool = result.catch(() => undefined);
    return result;
  }

  merge(agent: string, returned: Promise<StoredFolder | undefined>): Promise<string | undefined> {
    const base = this.version;
    const note = Promise.all([returned, this.lastMerge]).then(
      ([theirs]) => theirs && this.mergeNow(agent, base, theirs),
    );
    this.lastMerge = note.catch(() => undefined);
    return note;
  }

  close(): Promise<void> {
    return this.shell.close();
  }

  private async openCurrent(): Promise<FolderVersion> {
    const { opened, version, context } = this;
    return (this.opened = await (opened?.openOther(version) ??
      FolderVersion.open(context.artifacts, version)));
  }

  private async runTool(run: VersionTool['run'], input: unknown): Promise<WorkspaceResult> {
    const before = await this.openCurrent();
    try {
      const { text, version } = await run(input as never, before, this.settings.encoding);
      this.opened = version;
      return { output: text, workspace: version === before ? this.version : version.reference };
    } catch (error) {
      // A failure of Cadre would end the attempt.
      throw isRefusal(error) ? new Error(error.message) : error;
    }
  }

  private async mergeNow(
    agent: string,
    base: StoredFolder,
    theirs: StoredFolder,
  ): Promise<string | undefined> {
    if (theirs.artifact === base.artifact) return undefined;
    const ours = this.merged ?? (await this.openCurrent());
    try {
      const { version, conflicts } = await mergeVersions(
        await ours.openOther(base),
        ours,
        await ours.openOther(theirs),
        agent,
      );
      this.opened = this.merged = version;
      if (conflicts.length === 0) return undefined;
      const rationale = `The changes of ${agent} are in conflict with others: ${listPaths(conflicts)}`;
      this.context.decide({ type: 'mergeConflict', rationale });
      return describeConflicts(agent, conflicts);
    } catch (error) {
      if (!isRefusal(error)) throw error;
      throw new CadreError(
        'MergeConflict',
        `The changes of ${agent} would be lost. ${failureInfo(error).message}. Let it work on its caller's folder, or return only its \`result\``,
        { cause: error },
      );
    }
  }
}

/** Stores an empty folder. A comment in its ignore rules names the step, so a merge can tell two such folders apart. */
async function storeEmpty({ artifacts, idempotencyKey }: AgentContext): Promise<StoredFolder> {
  const rules = new IgnoreRules({ prefix: '', patterns: [`# ${digest(idempotencyKey, 16)}`] });
  return (await FolderVersion.create(artifacts, [], rules)).reference;
}

function describeShell({ sandbox, network, timeLimit }: WorkspaceSettings): string {
  return [
    'Runs a bash command in the workspace, which is at /workspace. Each command starts there, and no process outlives it.',
    sandbox === undefined &&
      'The shell is simulated: it has the usual file and text tools, but no node, python or git.',
    sandbox === undefined && 'To change text that is not UTF-8, use edit_file or sed -i.',
    network !== true && 'There is no network.',
    `A command is stopped after ${timeLimit / 1000} s.`,
    'Files in /tmp, in .git and those that .gitignore listed at the start are not kept.',
  ]
    .filter(Boolean)
    .join(' ');
}

export function listPaths(conflicts: readonly Conflict[]): string {
  const more = conflicts.length > CONFLICTS_SHOWN ? ` and ${conflicts.length - CONFLICTS_SHOWN} more` : '';
  return `${conflicts
    .slice(0, CONFLICTS_SHOWN)
    .map(({ path }) => oneLine(path, 200))
    .join(', ')}${more}`;
}

function describeConflicts(agent: string, conflicts: readonly Conflict[]): string {
  const [marked, kept] = [true, false].map((wanted) =>
    conflicts.filter(({ isMarked }) => isMarked === wanted),
  );
  const sentences = [
    `CONFLICT: other changes collide with those of ${agent}.`,
    marked?.length &&
      `These files now have both texts between <<<<<<< and >>>>>>>, so edit them: ${listPaths(marked)}.`,
    kept?.length && `Its changes of these paths were not applied: ${listPaths(kept)}.`,
    'Its other changes were merged.',
  ];
  return `[${sentences.filter(Boolean).join(' ')}]`;
}
