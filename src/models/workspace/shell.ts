/**
 * Runs the commands of one attempt on versions of a workspace.
 *
 * 1. Before a command, the sandbox gets exactly the version on which it runs. So it does not matter what the sandbox
 *    did for a call whose record another attempt wrote.
 * 2. `setup` runs on the uploaded version, before any edit of a model is in the sandbox.
 * 3. The changes of a command are in the artifact store before its result is returned.
 */
import type { AgentContext } from '../../activities/agent-context';
import { failureInfo } from '../../core/errors/failure-info';
import { CadreError, isCadreError } from '../../core/errors/failures';
import type { ListedFile } from '../../storage/folder/disk';
import { type FileChange, SizeCheck, listDifferences } from '../../storage/folder/entries';
import { PACK_BYTES } from '../../storage/folder/packs';
import type { FolderVersion } from '../../storage/folder/version';
import { CommandOutput } from './command-output';
import { formatBaselineCommand } from './git-baseline';
import { LocalSession } from './sandboxes/local-session';
import type { WorkspaceSettings } from './options';
import type { Sandbox, SandboxSession } from './sandboxes/sandbox';
import { lastCharacters } from '../../core/text/one-line';
import type { ToolEffect } from './file-tools';
import { wording } from '../../util/wording';

interface Ended {
  readonly exitCode: number;
  readonly output: string;
  /** The limit at which the command was stopped. */
  readonly limit: string | undefined;
  /** The reason for which the sandbox has refused the changes of the command. */
  readonly refusal?: CadreError;
}

const BASELINE_MILLISECONDS = 60_000;
const FILES_AT_ONCE = 1000;
/** After more changes than this, listing the sandbox again is cheaper than reading them back. */
const READ_BACK_MAXIMUM = 100;

export class Shell {
  /** True if an earlier sandbox may have had files that are not versioned. */
  hasLostSandbox = false;
  private session: SandboxSession | undefined;
  /** The version that the sandbox has, and the stamps of the entries that are known to be unchanged. */
  private held: FolderVersion | undefined;
  private stamps = new Map<string, ListedFile>();
  /** The folders that `setup` has made. A version gets one only together with a file in it. */
  private setupFolders = new Set<string>();

  constructor(
    private readonly settings: WorkspaceSettings & { readonly sandbox: Sandbox },
    private readonly context: Pick<AgentContext, 'signal' | 'log'>,
  ) {}

  /** Throws SandboxFailed, and the errors of the artifact store. */
  async run(command: string, version: FolderVersion): Promise<ToolEffect> {
    try {
      const notes = this.session === undefined ? await this.open(version) : [];
      await this.restore(version);
      const { exitCode, output, limit, refusal } = await this.execute(
        command,
        this.settings.network === true,
      );
      const end =
        limit === undefined
          ? wording(`Exit code ${exitCode}`, { exitCode })
          : wording(`Stopped at ${limit}`, { outcome: 'stopped' });
      const recorded = await (refusal === undefined ? this.record(version) : this.drop(version, refusal));
      return {
        version: recorded.version,
        text: [...notes, end, recorded.text, output].filter(Boolean).join('\n'),
      };
    } catch (cause) {
      await this.close();
      if (isCadreError(cause) || this.context.signal.aborted) throw cause;
      throw new CadreError('SandboxFailed', `The sandbox failed: ${failureInfo(cause).message}`, { cause });
    }
  }

  async close(): Promise<void> {
    const { session } = this;
    this.hasLostSandbox ||= session !== undefined;
    [this.session, this.held, this.stamps] = [undefined, undefined, new Map()];
    await session?.close().catch((error: unknown) => {
      this.context.log.warn('A sandbox could not be closed', { error });
    });
  }

  private get sandbox(): SandboxSession {
    this.context.signal.throwIfAborted();
    return this.session as SandboxSession;
  }

  /** Returns the notes for the model. */
  private async open(version: FolderVersion): Promise<string[]> {
    const { sandbox, setup } = this.settings;
    this.session = await sandbox({ signal: this.context.signal });
    const hasGit = this.session instanceof LocalSession && this.session.hasPrograms;
    const notes = this.hasLostSandbox
      ? [wording('[This is a new sandbox. Ignored files and /tmp were lost.]')]
      : [];
    if (hasGit && this.hasLostSandbox)
      notes.push(wording('[Any git commits were lost too. Their changes are still in the files.]'));
    if (setup === undefined && !hasGit) return notes;
    const origin = await version.openOther(version.origin);
    await this.restore(origin);
    if (setup !== undefined) notes.push(...(await this.runSetup(setup, origin)));
    // `git clone URL .` needs an empty folder to stay empty.
    if (hasGit && origin.entries.size > 0) notes.push(...(await this.commitBaseline(origin)));
    return notes;
  }

  /** Returns the notes for the model. */
  private async commitBaseline(origin: FolderVersion): Promise<string[]> {
    const { exitCode, output, limit } = await this.execute(
      formatBaselineCommand(origin),
      false,
      BASELINE_MILLISECONDS,
    );
    if (exitCode === 0) return [];
    await this.sandbox.write([{ path: '.git', kind: 'removed' }]);
    return [`[The git repository could not be created: ${limit ?? lastCharacters(output, 500)}]`];
  }

  /** Returns the notes for the model. */
  private async runSetup(setup: string, origin: FolderVersion): Promise<string[]> {
    const { network } = this.settings;
    const { log } = this.context;
    if (this.stamps.size === 0) await this.scan(origin);
    const { exitCode, output, limit, refusal } = await this.execute(setup, network !== false);
    if (exitCode !== 0 || limit !== undefined) {
      const end = limit === undefined ? `ended with exit code ${exitCode}` : `was stopped at ${limit}`;
      throw new CadreError(
        'SandboxFailed',
        `The command in \`workspace.setup\` ${end}: ${refusal?.message ?? lastCharacters(output, 2000)}`,
      );
    }
    const { removed, touched } = await this.scan(origin).catch((cause: unknown) => {
      if (!isRefusal(cause)) throw cause;
      throw new CadreError('ConfigInvalid', `After the command in \`workspace.setup\`: ${cause.message}`, {
        cause,
      });
    });
    const added = touched.filter(({ path, kind }) => kind !== 'folder' && !origin.entries.has(path));
    if (added.length > 0)
      log.warn('`workspace.setup` has made files that are not ignored, so they are removed', {
        file: added[0]?.path,
      });
    // A new folder may hold ignored files, so it stays.
    const folders = touched.filter(({ path, kind }) => kind === 'folder' && !origin.entries.has(path));
    this.setupFolders = new Set(folders.map(({ path }) => path));
    const reset = touched.filter(({ path }) => !this.setupFolders.has(path));
    await this.restore(origin, [...removed, ...reset.map(({ path }) => path)]);
    return [
      wording(
        '[The setup command has built the ignored files from the original files, without your changes.]',
      ),
      ...(added.length === 0 ? [] : [`[Its other files were removed, such as ${added[0]?.path}.]`]),
    ];
  }

  /** Gives the sandbox the files of `version`. `dirty`: paths that differ from the version that it had. */
  private async restore(version: FolderVersion, dirty: readonly string[] = []): Promise<void> {
    const differences = listDifferences(this.held?.entries ?? new Map(), version.entries);
    const paths = [...new Set([...differences, ...dirty])].sort();
    for await (const some of inBatches(version.readChanges(paths), sizeOf)) await this.sandbox.write(some);
    this.held = version;
    if (paths.length > READ_BACK_MAXIMUM) await this.scan(version);
    else for (const path of paths) this.stamps.delete(path);
  }

  private async execute(
    command: string,
    network: boolean,
    timeLimit = this.settings.timeLimit,
  ): Promise<Ended> {
    const { sandbox } = this;
    const [output, stop] = [new CommandOutput(), new AbortController()];
    let limit: string | undefined;
    const stopAt = (reached: string): void => ((limit ??= reached), stop.abort());
    const timer = setTimeout(stopAt, timeLimit, `the time limit of ${timeLimit / 1000} s`);
    const onAbort = (): void => stop.abort();
    this.context.signal.addEventListener('abort', onAbort);
    try {
      const onOutput = (text: string): void => {
        output.add(text);
        if (output.isTooLong) stopAt('the limit of its output');
      };
      const exitCode = await sandbox.run({ command, network, signal: stop.signal, onOutput });
      this.context.signal.throwIfAborted();
      return { exitCode, output: output.text, limit };
    } catch (error) {
      this.context.signal.throwIfAborted();
      if (!isRefusal(error)) throw error;
      return { exitCode: 1, output: output.text, limit, refusal: error };
    } finally {
      clearTimeout(timer);
      this.context.signal.removeEventListener('abort', onAbort);
    }
  }

  /** Stores the changes of a command. Drops all of them if they cannot be stored, and says so in `text`. */
  private async record(version: FolderVersion): Promise<ToolEffect> {
    try {
      this.held = await version.commit(this.readChanges(await this.scan(version)));
      return { version: this.held, text: '' };
    } catch (error) {
      if (!isRefusal(error)) throw error;
      return this.drop(version, error);
    }
  }

  private async drop(version: FolderVersion, reason: CadreError): Promise<ToolEffect> {
    await this.close();
    return {
      version,
      text: wording(`[All changes of this command were dropped. ${reason.message}.]`, { outcome: 'dropped' }),
    };
  }

  /** Lists the sandbox, and returns the paths that may differ from `version`. */
  private async scan({ entries, rules }: FolderVersion): Promise<Scan> {
    const isIgnored = (path: string, isFolder: boolean): boolean => {
      const kind = entries.get(path)?.kind;
      return (kind === undefined || (kind === 'folder') !== isFolder) && rules.ignores(path, isFolder);
    };
    const [stamps, check] = [new Map<string, ListedFile>(), new SizeCheck()];
    const touched: ListedFile[] = [];
    for (const file of await this.sandbox.list(isIgnored)) {
      const known = this.stamps.get(file.path);
      const isKnown = known?.stamp === file.stamp && known.kind === file.kind && known.size === file.size;
      if (!isKnown && isIgnored(file.path, file.kind === 'folder')) continue;
      check.add(file.path, file.size);
      stamps.set(file.path, file);
      if (!isKnown || !entries.has(file.path)) touched.push(file);
    }
    this.stamps = stamps;
    return { touched, removed: [...entries.keys()].filter((path) => !stamps.has(path)) };
  }

  private async *readChanges({ removed, touched }: Scan): AsyncGenerator<FileChange> {
    for (const path of removed) yield { path, kind: 'removed' };
    for (const { path, kind } of touched)
      if (kind === 'folder' && (!this.setupFolders.has(path) || this.held?.entries.has(path)))
        yield { path, kind };
    const files = touched.filter(({ kind }) => kind !== 'folder');
    for await (const some of inBatches(files, ({ size }) => size)) {
      const contents = await this.sandbox.read(some);
      if (contents.length !== some.length)
        throw new Error(`It read ${contents.length} of ${some.length} files`);
      for (const [at, { path, kind }] of some.entries())
        yield { path, kind, content: contents[at] } as FileChange;
    }
  }
}

interface Scan {
  readonly removed: readonly string[];
  readonly touched: readonly ListedFile[];
}

/** Returns true if the files themselves cannot be a version. */
export function isRefusal(error: unknown): error is CadreError {
  return isCadreError(error) && (error.type === 'InputInvalid' || error.type === 'InputTooLarge');
}

function sizeOf(change: FileChange): number {
  return 'content' in change ? change.content.byteLength : 0;
}

async function* inBatches<Item>(
  items: Iterable<Item> | AsyncIterable<Item>,
  measure: (item: Item) => number,
): AsyncGenerator<Item[]> {
  let [batch, bytes]: [Item[], number] = [[], 0];
  for await (const item of items) {
    if (batch.length >= FILES_AT_ONCE || (batch.length > 0 && bytes + measure(item) > PACK_BYTES)) {
      yield batch;
      [batch, bytes] = [[], 0];
    }
    batch.push(item);
    bytes += measure(item);
  }
  if (batch.length > 0) yield batch;
}
