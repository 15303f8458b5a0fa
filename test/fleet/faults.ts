/** Disturbs the machines and, independently, the servers. One machine is disturbed at a time. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Random } from '../support/random';
import type { Machine, Servers } from './machine';
import type { Releases } from './releases';
import type { Store } from './stores';

const MACHINE_FAULTS = [
  'kill',
  'freeze',
  'partition',
  'deployment',
  'rollback',
  'password rotation',
] as const;
const SERVER_FAULTS = ['server pause', 'bucket outage'] as const;
const FAULT_KINDS = [...MACHINE_FAULTS, ...SERVER_FAULTS];

/** Returns the faults that are possible with a store. `wanted`: their names, separated by commas. Default: all. */
export function selectFaults(store: Store['kind'], wanted: string | undefined): Fault['kind'][] {
  const possible = FAULT_KINDS.filter(
    (kind) => kind !== (store === 'bucket' ? 'password rotation' : 'bucket outage'),
  );
  return (wanted?.split(',') ?? possible).map((name) => {
    const kind = possible.find((one) => one === name);
    if (kind === undefined) throw new Error(`Expected a fault among ${possible.join(', ')}, got "${name}"`);
    return kind;
  });
}

/** Time in ms for a worker with an old password to stop. Kubernetes has the same default. */
const STOP_TIME_LIMIT = 30_000;

export interface Fault {
  readonly kind: (typeof FAULT_KINDS)[number];
  /** Absent: the fault affects all machines. */
  readonly machine?: string;
  readonly start: number;
  readonly end: number;
  /** Number of effects and model calls that the affected machines had open at the start. */
  readonly open: number;
}

export class Faults {
  readonly past: Fault[] = [];
  /** Number of workers with an old password that did not stop in time. */
  forcedStops = 0;

  constructor(
    readonly kinds: readonly Fault['kind'][],
    private readonly machines: readonly Machine[],
    private readonly servers: Servers,
    private readonly releases: Releases,
  ) {}

  /** Causes the faults that stop or replace workers in turn, until `signal` aborts. */
  async disturbMachines(random: Random, signal: AbortSignal): Promise<void> {
    for (const kind of cycle(MACHINE_FAULTS.filter((one) => this.kinds.includes(one)))) {
      if (!(await pause(random.between(2000, 8000), signal))) return;
      await this.disturbMachine(kind, random);
      await this.releases.stopIfUnused();
    }
  }

  /** Pauses Temporal and kills the S3 server in turn, until `signal` aborts. */
  async disturbServers(random: Random, signal: AbortSignal): Promise<void> {
    const { temporal, store } = this.servers;
    for (const kind of cycle(SERVER_FAULTS.filter((one) => this.kinds.includes(one)))) {
      if (!(await pause(random.between(15_000, 45_000), signal))) return;
      const ms = stallTime(random, 30_000);
      if (kind === 'server pause') {
        await this.cause(kind, undefined, async () => {
          process.kill(temporal.pid, 'SIGSTOP');
          await delay(ms);
          process.kill(temporal.pid, 'SIGCONT');
        });
      } else if (store.kind === 'bucket') {
        await this.cause(kind, undefined, async () => {
          await store.s3.kill();
          await delay(ms);
          await store.s3.restart();
        });
      }
    }
  }

  private async disturbMachine(kind: (typeof MACHINE_FAULTS)[number], random: Random): Promise<void> {
    const drawn = random.oneOf(this.machines);
    // Most steps start on the worker of their workflow, so a random machine is often idle.
    const machine = random.between(0, 1) < 0.6 ? (this.busiest() ?? drawn) : drawn;
    const ms = stallTime(random, 70_000);
    switch (kind) {
      case 'kill':
        await this.cause(kind, machine, async () => {
          machine.signal('SIGKILL');
          await delay(random.between(0, 3000));
        });
        return this.restart(machine);
      case 'freeze':
        return this.cause(kind, machine, async () => {
          machine.signal('SIGSTOP');
          await delay(ms);
          machine.signal('SIGCONT');
        });
      case 'partition': {
        // A machine that loses only Temporal continues to cause effects.
        const links = machine.links.slice(0, random.oneOf([1, machine.links.length]));
        return this.cause(kind, machine, async () => {
          for (const link of links) link.set('blackhole');
          await delay(ms);
          for (const link of links) link.set('pass');
        });
      }
      case 'deployment':
        await this.cause(kind, machine, () => machine.stop());
        return this.restart(machine);
      case 'rollback':
        return this.rollBack(random.between(10_000, 25_000));
      case 'password rotation':
        return this.rotatePassword(random.between(10_000, 20_000));
    }
  }

  /** Sends the new tasks to a release for `ms`, and then to the stable version again. */
  private async rollBack(ms: number): Promise<void> {
    const { releases } = this;
    if (releases.prepare()) await this.restart(releases.machine);
    await releases.deploy();
    await delay(ms);
    await this.cause('rollback', undefined, () => releases.rollBack());
  }

  /** All workers have a wrong password for `ms`. They are then replaced one after another. */
  private async rotatePassword(ms: number): Promise<void> {
    const { store } = this.servers;
    if (store.kind !== 'postgres') return;
    const running = [...this.machines, this.releases.machine].filter(({ isInService }) => isInService);
    await this.cause('password rotation', undefined, async () => {
      await store.rotatePassword();
      await delay(ms);
      for (const machine of running) {
        await this.stopInTime(machine);
        await this.restart(machine);
      }
    });
  }

  /** Like an orchestrator, it kills a worker that takes too long to stop. */
  private async stopInTime(machine: Machine): Promise<void> {
    const stopped = machine.stop().then(() => true);
    if (await Promise.race([stopped, delay(STOP_TIME_LIMIT, false, { ref: false })])) return;
    this.forcedStops += 1;
    await this.cause('kill', machine, async () => {
      machine.signal('SIGKILL');
      await stopped;
    });
  }

  private busiest(): Machine | undefined {
    return this.machines.toSorted((a, b) => this.countOpen(b) - this.countOpen(a))[0];
  }

  private countOpen(on: Machine | undefined): number {
    return [...this.servers.world.underWay].filter(({ machine }) => (on?.name ?? machine) === machine).length;
  }

  private async cause(
    kind: Fault['kind'],
    on: Machine | undefined,
    last: () => Promise<void>,
  ): Promise<void> {
    const open = this.countOpen(on);
    const start = Date.now();
    await last();
    this.past.push({ kind, ...(on && { machine: on.name }), start, end: Date.now(), open });
  }

  /** Like an orchestrator, it tries again if the worker cannot start, for example while a server is down. */
  private async restart(machine: Machine, tries = 20): Promise<void> {
    try {
      await machine.restart();
    } catch (error) {
      if (tries === 1) throw error;
      await delay(2000);
      await this.restart(machine, tries - 1);
    }
  }
}

/** Yields the items again and again. */
function* cycle<Item>(items: readonly Item[]): Generator<Item> {
  while (items.length > 0) yield* items;
}

/** Two of three stalls last less than 10 s. The others exceed the heartbeat timeout of code agents. */
function stallTime(random: Random, longest: number): number {
  return random.between(0, 3) < 2 ? random.between(2000, 9800) : random.between(16_000, longest);
}

/** Resolves to false if `signal` aborts first. */
function pause(ms: number, signal: AbortSignal): Promise<boolean> {
  return delay(ms, true, { signal }).catch(() => false);
}
