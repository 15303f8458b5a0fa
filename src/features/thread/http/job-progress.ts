import type { TaskHandle } from '../../../assembly/task-handle';
import type { PartsOptions } from '../../../client/streams/task-parts';
import { isCadreError } from '../../../core/errors/failures';
import type { StreamedPart } from '../../../core/streams/ui-part';
import { type Approver, listAsked, readApproval } from './approvals';
import type { ChatJob } from '../transport/protocol';

/** The page gets the newest data parts. The counts of maps are dropped last. */
const PARTS_MAXIMUM = 100;

/** Follows the data parts of one task of a job. */
export class JobProgress {
  private readonly latest = new Map<string, ChatJob['parts'][number]>();
  /** The name in `latest` of each block. */
  private readonly names = new Map<string, string>();
  /** Resolves to the cursor after the parts that existed at first. */
  private readonly caughtUp: Promise<string | undefined>;
  private failure: { readonly error: unknown } | undefined;

  constructor(
    private readonly task: TaskHandle<unknown>,
    signal: AbortSignal,
  ) {
    this.caughtUp = this.read({ signal, follow: false }).catch(unlessNotStarted);
    this.caughtUp
      .then((from) => this.read({ signal, from, waitForTask: true }))
      .catch((error: unknown) => (this.failure = { error }));
  }

  /** Throws if the parts cannot be read. */
  async readParts(): Promise<ChatJob['parts']> {
    await this.caughtUp;
    if (this.failure !== undefined) throw this.failure.error;
    return [...this.latest.values()];
  }

  /** Returns the open approvals that the user may answer. */
  async readApprovals(approver: Approver): Promise<ChatJob['approvals']> {
    const { task } = this;
    const approvals = listAsked((await task.describe()).state).map(async (asked) => {
      const call = await readApproval(task, asked, approver);
      return call === undefined ? [] : [{ id: `${task.id}:${asked.hash}:${asked.step}`, ...call }];
    });
    return (await Promise.all(approvals)).flat();
  }

  /** Returns the last cursor. */
  private async read(options: PartsOptions): Promise<string | undefined> {
    let cursor: string | undefined;
    for await (const part of this.task.parts(options)) {
      ({ cursor } = part);
      if (part.type === 'text' && part.data !== undefined) this.add(part.block, part.data);
    }
    return cursor;
  }

  private add(block: string, part: StreamedPart): void {
    if (!('data' in part)) return;
    const { type, id, data, transient } = part;
    // Progress is a state, so only the last transient part of a type counts.
    const name = id === undefined && !transient ? block : JSON.stringify([type, id]);
    const before = this.names.get(block) ?? name;
    if (before !== name) this.latest.delete(before);
    if (!transient) this.names.set(block, name);
    this.latest.set(name, { type, data, ...(id !== undefined && { id }) });
    if (this.latest.size <= PARTS_MAXIMUM) return;
    const [oldest = name] = [...this.latest].find(([, one]) => one.type !== 'data-map') ?? [];
    this.latest.delete(oldest);
  }
}

function unlessNotStarted(error: unknown): undefined {
  if (isCadreError(error) && error.type === 'TaskNotFound') return undefined;
  throw error;
}
