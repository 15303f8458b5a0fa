/** Circuit breakers of a worker's agents. There is one breaker per key, and agents can share a key. */
import { randomUUID } from 'node:crypto';
import type { BreakerView } from '../../core/breaker/breaker';
import { BREAKER_WORDS, formatReason } from '../../core/breaker/details';
import type { BreakerReply, BreakerReport } from '../../core/breaker/report';
import { BREAKER_DEFAULTS, type BreakerSettings } from '../../core/breaker/settings';
import type { Envelope } from '../../core/attempt/envelope';
import { CadreError } from '../../core/errors/failures';
import { canonicalJson } from '../../core/values/json';
import { type OpenBreaker, fallbackOf } from '../../core/attempt/policy';
import type { AnyAgent } from '../define-agent';
import { ChosenBreakers } from './chosen-breakers';
import type { Guard } from './guard';
import type { BreakerDependencies } from './fleet-exchange';
import { LocalBreaker } from './local-breaker';
import type { BreakerPolicy } from './policy';
import { telemetry } from '../telemetry/telemetry';
import { isModelAgent } from '../definition/model-agent-mark';

/** Client for the breakers that all workers share. */
export interface SharedBreakers {
  /**
   * Sends a report to the breaker `key` and returns the breaker's state. Rejects if there is no answer in
   * time.
   */
  report(key: string, report: BreakerReport): Promise<BreakerReply>;
  /** Returns the breakers among `keys` that are not closed. Rejects if the server does not answer. */
  notClosed(keys: readonly string[]): Promise<readonly OpenBreaker[]>;
}

/** Interval in ms at which a worker checks for breakers that are not closed. */
const CHECK_INTERVAL = 5000;

/** Maximum time in ms that a worker waits for the server when it starts or stops. */
const SERVER_TIMEOUT = 1000;

export function makeBreakerDependencies(): BreakerDependencies {
  return {
    id: randomUUID(),
    now: () => performance.now(),
    random: Math.random,
    later: (work, wait) => void setTimeout(work, wait).unref(),
  };
}

export class Breakers {
  private readonly byKey = new Map<string, LocalBreaker>();
  /** The settings that the team's agents have given, by key. */
  private readonly policies = new Map<string, BreakerPolicy>();
  private readonly chosen: ChosenBreakers;
  private stopped = false;
  /** Resolves when the state of the latest model's breaker has been checked. */
  private prepared: Promise<void> | undefined;

  constructor(
    agents: readonly AnyAgent[],
    private readonly shared: SharedBreakers,
    /** Gets a sentence for the log when this worker learns that a breaker has changed its state. */
    private readonly onChange: (message: string) => void = () => undefined,
    private readonly dependencies: BreakerDependencies = makeBreakerDependencies(),
  ) {
    checkBreakers(agents);
    this.chosen = new ChosenBreakers({
      now: () => dependencies.now(),
      // The shared breaker would take the reports of a forgotten breaker's successor for repetitions.
      make: (key, settings) => this.make(key, settings, { ...dependencies, id: randomUUID() }),
      check: (key, breaker) => this.withinSecond(this.checkAll(new Map([[key, breaker]]))),
      interval: CHECK_INTERVAL,
    });
    for (const { breakerSettings, resolvedPolicy, policy } of agents) {
      const { key } = resolvedPolicy.breaker ?? {};
      if (key === undefined || breakerSettings === undefined) continue;
      this.policies.set(key, { ...this.policies.get(key), ...policy?.breaker });
      if (!this.byKey.has(key)) this.add(key, breakerSettings);
    }
  }

  private add(key: string, settings: BreakerSettings): LocalBreaker {
    const breaker = this.make(key, settings, this.dependencies);
    this.byKey.set(key, breaker);
    return breaker;
  }

  private make(key: string, settings: BreakerSettings, dependencies: BreakerDependencies): LocalBreaker {
    const tell = (report: BreakerReport): Promise<BreakerReply> => this.shared.report(key, report);
    const changed = ({ kind, retryAfter, why }: BreakerView): void => {
      const because = why === undefined ? '' : `: ${formatReason(why)}`;
      const again = kind === 'open' ? `; next probe in ${Math.ceil(retryAfter / 1000)} s` : '';
      telemetry.metrics?.breakerSeen(key, kind !== 'closed');
      this.onChange(`The breaker "${key}" is ${BREAKER_WORDS[kind]}${because}${again}`);
    };
    return new LocalBreaker(settings, tell, dependencies, changed);
  }

  /**
   * Returns the breaker for one call of `model` by `agent`. It has the default settings, unless an agent of the
   * team uses the same key. Undefined if the agent's whole attempt already runs behind this breaker, or undoes a step.
   */
  async findModelGuard(model: string, agent: AnyAgent, kind: Envelope['kind']): Promise<Guard | undefined> {
    const { key, onOpen } = agent.resolvedPolicy.breaker ?? {};
    if (kind !== 'act' || (key === model && !isModelAgent(agent))) return undefined;
    let breaker = this.byKey.get(model);
    if (breaker === undefined) {
      breaker = this.add(model, BREAKER_DEFAULTS);
      this.prepared = this.prepare();
      if (this.byKey.size === 1) this.watch();
    }
    await this.prepared;
    return {
      key: model,
      breaker,
      fails: onOpen === 'fail',
      classify: undefined,
      policy: this.policies.get(model),
    };
  }

  /** Returns the breaker of `agent` and its settings. Undefined if the agent has no breaker. */
  findGuard(agent: AnyAgent): Guard | undefined {
    const { key, onOpen } = agent.resolvedPolicy.breaker ?? {};
    const breaker = this.byKey.get(key ?? '');
    if (key === undefined || breaker === undefined) return undefined;
    const guard: Guard = {
      key,
      breaker,
      fails: onOpen === 'fail',
      leaves: onOpen !== 'wait',
      classify: agent.policy?.breaker?.classify,
      policy: this.policies.get(key),
    };
    const withKey = async (other: string): Promise<Guard> => ({
      ...guard,
      key: other,
      policy: this.policies.get(other) ?? guard.policy,
      breaker:
        this.byKey.get(other) ?? (await this.chosen.find(other, agent.breakerSettings ?? BREAKER_DEFAULTS)),
    });
    return { ...guard, withKey };
  }

  /** Returns the breakers that are not closed, for the leader. Empty if the server does not answer. */
  async notClosed(): Promise<readonly OpenBreaker[]> {
    return this.byKey.size === 0 ? [] : this.shared.notClosed([...this.byKey.keys()]).catch(() => []);
  }

  /** Checks the shared breakers at regular intervals until {@link stop}. */
  watch(): void {
    if (this.byKey.size === 0) return;
    this.dependencies.later(() => {
      if (this.stopped) return;
      void this.check();
      this.watch();
    }, CHECK_INTERVAL);
  }

  /**
   * Checks the shared breakers before the first call, because a new process does not know about outages.
   * Takes at most a second.
   */
  async prepare(): Promise<void> {
    if (this.byKey.size > 0) await this.withinSecond(this.check());
  }

  /**
   * Checks whether another worker or a person has opened a breaker. A worker whose own calls succeed would
   * not notice it. No call waits for this check. Never rejects.
   */
  check(): Promise<void> {
    return this.checkAll(this.byKey);
  }

  private checkAll(breakers: ReadonlyMap<string, LocalBreaker>): Promise<void> {
    return this.shared.notClosed([...breakers.keys()]).then(
      (open) => {
        for (const [key, breaker] of breakers) {
          const isOpen = open.some((one) => one.key === key);
          if (isOpen) breaker.suspect();
          telemetry.metrics?.breakerSeen(key, isOpen);
        }
      },
      // The next check follows soon.
      () => undefined,
    );
  }

  stop(): void {
    this.stopped = true;
  }

  /**
   * Resolves when the shared breakers have received all reports, or after a second. A stopping worker may
   * still have to report a probe that it gave up.
   */
  async settled(): Promise<void> {
    await this.withinSecond(
      Promise.all([...this.byKey.values(), ...this.chosen.all].map((breaker) => breaker.settled())),
    );
  }

  private async withinSecond(work: Promise<unknown>): Promise<void> {
    await Promise.race([
      work,
      new Promise<void>((resolve) => this.dependencies.later(resolve, SERVER_TIMEOUT)),
    ]);
  }
}

/**
 * Throws ConfigInvalid if agents that share a key have different settings, if a fallback does not exist, or
 * if fallbacks form a cycle.
 */
export function checkBreakers(agents: readonly AnyAgent[]): void {
  const byName = new Map(agents.map((agent) => [agent.name, agent]));
  const settings = new Map<string, { agent: string; json: string }>();
  for (const { name, resolvedPolicy, breakerSettings } of agents) {
    const { breaker } = resolvedPolicy;
    if (breaker === undefined) continue;
    const json = canonicalJson(breakerSettings);
    const first = settings.getOrInsert(breaker.key, { agent: name, json });
    if (first.json !== json) {
      throw new CadreError(
        'ConfigInvalid',
        `Expected the agents "${first.agent}" and "${name}" to have the same breaker settings, because they share the key "${breaker.key}", got ${first.json} and ${json}`,
      );
    }
    checkFallbacks(name, byName);
  }
}

function checkFallbacks(name: string, byName: ReadonlyMap<string, AnyAgent>): void {
  const chain = [name];
  const after = (of: string): string | undefined => fallbackOf(byName.get(of)?.resolvedPolicy);
  for (let next = after(name); next !== undefined; next = after(next)) {
    if (!byName.has(next)) {
      throw new CadreError(
        'ConfigInvalid',
        `The fallback "${next}" of agent "${chain.at(-1)}" does not exist`,
      );
    }
    if (chain.includes(next)) {
      throw new CadreError(
        'ConfigInvalid',
        `Expected fallbacks without a cycle, got ${[...chain, next].join(' → ')}`,
      );
    }
    chain.push(next);
  }
}
