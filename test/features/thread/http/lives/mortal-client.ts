/** A client that counts its writes to the store, the ledger and Temporal, and can die before one of them. */
import { Client } from '@temporalio/client';
import { CadreClient } from '../../../../../src/assembly/cadre-client';
import type { EffectLedger } from '../../../../../src/storage/ledger/effect-ledger';
import type { Stage } from './stage';

const WRITE = /^(put|record$|remove|erase|tombstone|start|signal|request|terminate|delete|update|execute)/;

export class MortalClient {
  readonly client: CadreClient;
  readonly ledger: EffectLedger;
  writes = 0;
  private isDead = false;
  private readonly pending = new Set<Promise<unknown>>();

  /** `beforeWrite` gets the number of each write, from 1. */
  constructor(
    { client: { temporal, artifacts }, ledger }: Stage,
    private readonly beforeWrite: (number: number, method: string) => void,
  ) {
    const workflowService = this.guard(temporal.connection.workflowService);
    const connection = Object.create(temporal.connection, {
      workflowService: { value: workflowService },
    }) as Client['connection'];
    this.client = new CadreClient(new Client({ connection }), { artifacts: this.guard(artifacts) });
    this.ledger = this.guard(ledger);
  }

  /** No later call starts or returns, as in a killed process. Resolves when the calls in flight have had their effects. */
  async die(): Promise<void> {
    this.isDead = true;
    await Promise.allSettled(this.pending);
  }

  private guard<Target extends object>(target: Target): Target {
    return new Proxy(target, {
      get: (_target, name) => {
        const member: unknown = Reflect.get(target, name);
        if (typeof member !== 'function' || name === 'constructor') return member;
        if (name === 'listRecords') return member.bind(target) as unknown;
        return (...args: unknown[]) => this.call(String(name), () => Reflect.apply(member, target, args));
      },
    });
  }

  private async call(method: string, run: () => unknown): Promise<unknown> {
    if (!this.isDead && WRITE.test(method)) this.beforeWrite((this.writes += 1), method);
    const result = this.isDead ? undefined : Promise.resolve(run());
    if (result) this.pending.add(result);
    await Promise.allSettled([result]);
    if (result) this.pending.delete(result);
    return this.isDead ? new Promise(() => undefined) : result;
  }
}
