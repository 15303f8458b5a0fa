// Programs of 0.4.0 that implement Cadre's types: stores, subclasses and mocks. `npm run typecheck` compiles them, and
// `0.4.0.test.ts` runs them. Implementations are typed by hand, so that they do not follow a change of Cadre's types.
import { createHash } from 'node:crypto';
import { ToolLoopAgent, type ToolLoopAgentSettings, type ToolSet } from 'ai';
import { type ArtifactStore, CadreError, type Sandbox, type Stored } from 'cadre';
import {
  type BatchHandle,
  type BatchOptions,
  CadreClient,
  FileArtifactStore,
  type SagaInput,
  type StartOptions,
  TaskFailedError,
  TaskHandle,
  type TaskInput,
  type TaskLog,
  Thread,
  type ThreadOptions,
  type UndoResult,
  type UserKnowledge,
} from 'cadre/client';
import type { ChatHandler } from 'cadre/http';
import { MemoryLedger } from 'cadre/testing';
import type { CadreWorker, EffectLedger } from 'cadre/worker';

interface Reference {
  artifact: string;
  bytes: number;
}
interface Effect {
  action: string;
  agent: string;
  name: string;
}
interface Intent {
  id: string;
  resolutions: number;
  attemptAt: number;
}
type Standing =
  | { kind: 'fresh' | 'undone' }
  | { kind: 'done'; outcome: Stored }
  | { kind: 'unknown'; intent: Intent };

// Stores

type AsFunction<Member> = Member extends (...given: infer Given) => infer Result
  ? (...given: Given) => Result
  : Member;
/** Detects a wider parameter too. TypeScript accepts that in a method, although the store would get unknown values. */
type Strict<Store> = { [Name in keyof Store]: AsFunction<Store[Name]> };

/** Has only the required methods. */
export class SmallStore implements Strict<ArtifactStore> {
  readonly objects = new Map<string, Uint8Array>();

  put = async (content: Uint8Array): Promise<Reference> => {
    const artifact = createHash('sha256').update(content).digest('hex');
    this.objects.set(artifact, content);
    return { artifact, bytes: content.length };
  };
  get = async ({ artifact }: Reference): Promise<Uint8Array> => {
    const content = this.objects.get(artifact);
    if (content === undefined) throw new CadreError('ArtifactMissing', artifact);
    return content;
  };
  record = async (name: string, content: Uint8Array): Promise<Uint8Array> => {
    const first = this.objects.get(name) ?? content;
    this.objects.set(name, first);
    return first;
  };
  recall = async (name: string): Promise<Uint8Array | undefined> => this.objects.get(name);
}

/** Also has the optional methods. */
export class FullStore extends SmallStore implements Strict<ArtifactStore> {
  preview = async (reference: Reference, length: number): Promise<Uint8Array> =>
    (await this.get(reference)).subarray(0, length);
  async *listRecords(folder: string): AsyncGenerator<{ name: string; writtenAt: number }> {
    for (const name of this.listNames(folder)) yield { name, writtenAt: 0 };
  }
  removeRecords = async (folder: string): Promise<number> =>
    this.listNames(folder).filter((name) => this.objects.delete(name)).length;
  removeRecord = async (name: string): Promise<void> => void this.objects.delete(name);

  private listNames(folder: string): string[] {
    return [...this.objects.keys()].filter((name) => name.startsWith(`${folder}/`));
  }
}

const formatKey = ({ action, agent, name }: Effect): string => `${action} ${agent} ${name}`;

/** Has only the required methods. */
export class SmallLedger implements Strict<EffectLedger> {
  readonly intents = new Map<string, Intent>();
  readonly outcomes = new Map<string, Stored>();
  readonly tombstones = new Set<string>();

  begin = async (effect: Effect, intent: Intent, replaces?: string): Promise<Standing> => {
    if (this.tombstones.has(effect.action)) return { kind: 'undone' };
    const outcome = this.outcomes.get(formatKey(effect));
    if (outcome !== undefined) return { kind: 'done', outcome };
    const open = this.intents.get(formatKey(effect));
    if (open && open.id !== intent.id && open.id !== replaces) return { kind: 'unknown', intent: open };
    this.intents.set(formatKey(effect), intent);
    return { kind: 'fresh' };
  };
  settle = async (effect: Effect, given: Stored): Promise<{ outcome: Stored; undone: boolean }> => {
    const outcome = this.outcomes.get(formatKey(effect)) ?? given;
    this.outcomes.set(formatKey(effect), outcome);
    return { outcome, undone: this.tombstones.has(effect.action) };
  };
  withdraw = async (effect: Effect, intentId: string): Promise<void> => {
    if (this.intents.get(formatKey(effect))?.id === intentId) this.intents.delete(formatKey(effect));
  };
  tombstone = async (action: string): Promise<void> => void this.tombstones.add(action);
  isTombstoned = async (action: string): Promise<boolean> => this.tombstones.has(action);
}

export const addErase = (
  ledger: SmallLedger,
  erase: (action: string) => Promise<number>,
): Strict<EffectLedger> => Object.assign(ledger, { erase });

type Change =
  | { path: string; kind: 'removed' | 'folder' }
  | { path: string; kind: 'file' | 'executable' | 'link'; content: Uint8Array };

/** Its only command writes its own text to the file `command.txt`. */
export const echoSandbox: Sandbox = async () => {
  const files = new Map<string, Uint8Array>();
  return {
    write: async (changes: readonly Change[]) => {
      for (const change of changes) {
        if ('content' in change) files.set(change.path, change.content);
        else files.delete(change.path);
      }
    },
    run: async ({ command, onOutput }: { command: string; onOutput: (text: string) => void }) => {
      files.set('command.txt', Buffer.from(command));
      onOutput(`ran ${command}`);
      return 0;
    },
    list: async () =>
      [...files].map(([path, content]) => ({
        path,
        kind: 'file' as const,
        size: content.length,
        stamp: content.join(),
      })),
    read: async (listed: readonly { path: string }[]) =>
      listed.map(({ path }) => files.get(path) ?? new Uint8Array()),
    close: async () => files.clear(),
  };
};

// Subclasses. `CadreWorker` and `TestCadre` have private constructors, so they have none.

export class CountingStore extends FileArtifactStore {
  written = 0;
  override record(name: string, content: Uint8Array): Promise<Uint8Array> {
    this.written += 1;
    return super.record(name, content);
  }
}

export class CountingLedger extends MemoryLedger {
  begun = 0;
  override begin(effect: Effect, intent: Intent, replaces?: string): Promise<Standing> {
    this.begun += 1;
    return super.begin(effect, intent, replaces);
  }
}

export class OrderRefused extends CadreError {
  constructor(readonly order: string) {
    super('InputInvalid', `The order ${order} is closed`, { details: { order } });
  }
  override get fix(): string {
    return 'Open the order.';
  }
}

export class OrderFailed extends TaskFailedError {
  constructor(order: string) {
    super({ type: 'OrderFailed', message: `The order ${order} has failed` }, { order }, undefined);
  }
}

export class AuditedTask extends TaskHandle {
  override get log(): TaskLog {
    return super.log;
  }
  override undo(): Promise<TaskHandle<UndoResult>> {
    return super.undo();
  }
  override resume(): Promise<TaskHandle> {
    return super.resume();
  }
}

export class TrimmedThread<Answer> extends Thread<Answer> {
  override send(text: string): Promise<TaskHandle<Answer>> {
    return super.send(text.trim());
  }
  override async openTurns(): Promise<TaskHandle<Answer>[]> {
    return (await super.openTurns()).slice(0, 1);
  }
}

export class AuditedClient extends CadreClient {
  readonly #opened: string[] = [];
  get openedTasks(): readonly string[] {
    return this.#opened;
  }
  override task(id: string): TaskHandle {
    this.#opened.push(id);
    return new AuditedTask(this.temporal, this.artifacts, id);
  }
  override log(id: string): TaskLog {
    // oxlint-disable-next-line typescript/no-deprecated -- Programs of 0.4.0 may override it.
    return super.log(id);
  }
  override thread<Answer = string>(id: string, options?: ThreadOptions): Thread<Answer> {
    return super.thread(`shop-${id}`, options);
  }
  override startSaga(input: SagaInput, options?: StartOptions): Promise<TaskHandle> {
    return super.startSaga(input, { tenant: 'shop', ...options });
  }
  override resumeSaga(id: string): Promise<TaskHandle> {
    return super.resumeSaga(id.trim());
  }
  override batch(options: BatchOptions): Promise<BatchHandle> {
    return super.batch({ tenant: 'shop', ...options });
  }
  override openBatch(id: string): Promise<BatchHandle | undefined> {
    return super.openBatch(id.trim());
  }
}

type Settings = ToolLoopAgentSettings<never, ToolSet>;
type Call = Parameters<ToolLoopAgent<never, ToolSet>['generate']>[0];

/** Each class adds its name to this list when its `generate` runs. */
export const generated: string[] = [];

export class PresetAgent extends ToolLoopAgent<never, ToolSet> {
  constructor(instructions: string, settings: Settings) {
    super({ ...settings, instructions });
  }
}

export class LoggingAgent extends ToolLoopAgent<never, ToolSet> {
  constructor(
    readonly label: string,
    settings: Settings,
  ) {
    super(settings);
  }
  override generate(call: Call) {
    generated.push(this.label);
    return super.generate(call);
  }
}

export class PrivateAgent extends ToolLoopAgent<never, ToolSet> {
  readonly #label = 'private';
  override generate(call: Call) {
    generated.push(this.#label);
    return super.generate(call);
  }
}

// Mocks. Classes with private members can only be mocked in part. `d0d9f378/types.ts` compares all other methods.

export const mockTask: Pick<
  TaskHandle<string>,
  'id' | 'result' | 'cancel' | 'send' | 'answer' | 'previewUndo'
> = {
  id: 'order-1',
  result: async () => 'shipped',
  cancel: async () => undefined,
  send: async (name: string) => ({ id: name, repeated: false }),
  answer: async (_step: string, _answer: string) => undefined,
  previewUndo: async () => ({ id: 'order-1', undoes: [], stays: [], forks: [] }),
};

export const mockThread = (
  turn: TaskHandle<string>,
): Pick<Thread, 'send' | 'append' | 'messages' | 'jobs'> => ({
  send: async (_text: string) => turn,
  append: async (messages: readonly unknown[]) => ({ added: messages.length }),
  messages: async () => [],
  jobs: async () => [
    { id: 'job-1', name: 'clerk', turn: 'turn-1', at: 0, task: 'order-1', status: 'running' },
  ],
});

export const mockClient = (
  task: TaskHandle<never>,
): Pick<CadreClient, 'start' | 'startWorkflow' | 'task' | 'erase' | 'inbox' | 'close'> => ({
  start: async (_input: string | TaskInput) => task,
  startWorkflow: async (_workflow: string) => task,
  task: (_id: string) => task,
  erase: async () => ({ owner: 'ada', threads: [], memories: [], otherMemories: [], failed: [], kept: [] }),
  inbox: async () => [],
  close: async () => undefined,
});

export const mockKnowledge = (user: UserKnowledge): Pick<CadreClient['knowledge'], 'per'> => ({
  per: (_field: string, _id: string | number) => user,
});

export const mockWorker: Pick<CadreWorker, 'run' | 'runUntil' | 'shutdown' | 'isBusy'> = {
  run: async () => undefined,
  runUntil: <Result>(work: () => Promise<Result>) => work(),
  shutdown: () => undefined,
  isBusy: false,
};

export const mockChat: ChatHandler = Object.assign(async (_request: Request) => new Response(), {
  messages: async () => [],
});
