/** Wraps a worker's stores so that each write has two named fault points, such as `ledger.settle:before`. */
import { CadreError } from '../core/errors/failures';
import type { ArtifactStore } from '../storage/artifact-store';
import type { EffectLedger } from '../storage/ledger/effect-ledger';

/** Called at each fault point. The write waits for it. `fail` makes the write throw, also after it was stored. */
export type FaultHandler = (point: string) => Promise<'fail' | undefined>;

/** The connection of one worker to everything outside its process. */
export class FaultPoints {
  isDead = false;

  /** `onHalt`: called in the asynchronous context of each request that never returns. */
  constructor(
    private readonly onPoint: FaultHandler,
    private readonly onHalt?: () => void,
  ) {}

  /** Kills the worker: none of its later requests is sent or answered. */
  crash(): void {
    this.isDead = true;
  }

  /** Runs a request that has no fault points. */
  request<Result>(run: () => Promise<Result>): Promise<Result> {
    return this.isDead ? this.halt() : run();
  }

  /** Runs a request between the fault points `NAME:before` and `NAME:after`. */
  async write<Result>(name: string, run: () => Promise<Result> | Result): Promise<Result> {
    await this.pass(`${name}:before`);
    const result = await run();
    await this.pass(`${name}:after`);
    return result;
  }

  artifacts(store: ArtifactStore): ArtifactStore {
    return {
      get: (reference) => this.request(() => store.get(reference)),
      recall: (name) => this.request(() => store.recall(name)),
      put: (content) => this.write('artifact', () => store.put(content)),
      record: (name, content) => this.write(recordKind(name), () => store.record(name, content)),
    };
  }

  ledger(ledger: EffectLedger): EffectLedger {
    return {
      isTombstoned: (action) => this.request(() => ledger.isTombstoned(action)),
      begin: (...given) => this.write('ledger.begin', () => ledger.begin(...given)),
      settle: (...given) => this.write('ledger.settle', () => ledger.settle(...given)),
      withdraw: (...given) => this.write('ledger.withdraw', () => ledger.withdraw(...given)),
      tombstone: (action) => this.write('ledger.tombstone', () => ledger.tombstone(action)),
    };
  }

  private async pass(point: string): Promise<void> {
    const fault = this.isDead ? undefined : await this.onPoint(point);
    if (this.isDead) return this.halt();
    if (fault === undefined) return;
    const type = point.startsWith('ledger') ? 'LedgerUnavailable' : 'ArtifactsUnavailable';
    throw new CadreError(type, `Injected failure at ${point}`);
  }

  private halt(): Promise<never> {
    this.onHalt?.();
    return new Promise(() => undefined);
  }
}

function recordKind(name: string): string {
  if (!name.includes('calls/')) return /\/(journal|events|results)-/.exec(name)?.[1] ?? 'record';
  if (name.includes('/begun-')) return 'call.begin';
  if (name.includes('.aborted-')) return 'call.aborted';
  return /\.(unpaid|thrown)-/.test(name) ? 'call.unpaid' : 'call.record';
}
