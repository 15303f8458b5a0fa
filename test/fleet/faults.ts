/** Disturbs the machines and, independently, the servers. One machine is disturbed at a time. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Random } from '../support/random';
import type { Machine, Servers } from './machine';

export const FAULT_KINDS = [
  'kill',
  'freeze',
  'partition',
  'deployment',
  'server pause',
  'bucket outage',
] as const;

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

  constructor(
    private readonly machines: readonly Machine[],
    private readonly servers: Servers,
  ) {}

  /** Kills, freezes, cuts off and replaces one machine after another, until `signal` aborts. */
  async disturbMachines(random: Random, signal: AbortSignal): Promise<void> {
    for (let count = 0; await pause(random.between(2000, 8000), signal); count += 1) {
      const drawn = random.oneOf(this.machines);
      // Most steps start on the worker of their workflow, so a random machine is often idle.
      const machine = random.between(0, 1) < 0.6 ? (this.busiest() ?? drawn) : drawn;
      const ms = stallTime(random, 70_000);
      if (count % 4 === 0) {
        await this.cause('kill', machine, async () => {
          machine.signal('SIGKILL');
          await delay(random.between(0, 3000));
        });
        await this.restart(machine);
      } else if (count % 4 === 3) {
        await this.cause('deployment', machine, () => machine.stop());
        await this.restart(machine);
      } else if (count % 4 === 1) {
        await this.cause('freeze', machine, async () => {
          machine.signal('SIGSTOP');
          await delay(ms);
          machine.signal('SIGCONT');
        });
      } else {
        // A machine that loses only Temporal continues to cause effects.
        const links = machine.links.slice(0, random.oneOf([1, machine.links.length]));
        await this.cause('partition', machine, async () => {
          for (const link of links) link.set('blackhole');
          await delay(ms);
          for (const link of links) link.set('pass');
        });
      }
    }
  }

  /** Pauses Temporal and kills the S3 server in turn, until `signal` aborts. */
  async disturbServers(random: Random, signal: AbortSignal): Promise<void> {
    const { temporal, s3 } = this.servers;
    for (let count = 0; await pause(random.between(15_000, 45_000), signal); count += 1) {
      const ms = stallTime(random, 30_000);
      if (count % 2 === 0) {
        await this.cause('server pause', undefined, async () => {
          process.kill(temporal.pid, 'SIGSTOP');
          await delay(ms);
          process.kill(temporal.pid, 'SIGCONT');
        });
      } else {
        await this.cause('bucket outage', undefined, async () => {
          await s3.kill();
          await delay(ms);
          await s3.restart();
        });
      }
    }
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

/** Two of three stalls last less than 10 s. The others exceed the default heartbeat timeout. */
function stallTime(random: Random, longest: number): number {
  return random.between(0, 3) < 2 ? random.between(2000, 9800) : random.between(16_000, longest);
}

/** Resolves to false if `signal` aborts first. */
function pause(ms: number, signal: AbortSignal): Promise<boolean> {
  return delay(ms, true, { signal }).catch(() => false);
}
