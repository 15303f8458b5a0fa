/**
 * Reports the claims of a worker's attempts to their throttles.
 *
 * 1. One report per key is under way. Later changes go into the next one.
 * 2. A key without claims has no timer and sends nothing.
 */
import { createHash, randomUUID } from 'node:crypto';
import { findActivityInfo } from '../../../util/sdk-internals/sdk-activity';
import type { AnyAgent } from '../../../activities/define-agent';
import type { ThrottlePermit, Throttles } from '../../../activities/throttle';
import type { Envelope } from '../../../core/attempt/envelope';
import { BATCH_WORKFLOW } from '../../../core/naming/names';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { within } from '../../../util/waiting';
import type { StepAddress } from '../core/backlog';
import { LEASE, type ThrottleReply, type ThrottleReport } from '../core/throttle';
import { AttemptClaim } from './attempt-claim';
import { checkThrottles, throttleKey } from './throttle-keys';
import { WorkflowBusy } from '../../../core/task/tickets';

/** Times in ms between two reports: while attempts run, while one is in line, and after a report has failed. */
const RENEW_INTERVAL = LEASE / 4;
const POLL_INTERVAL = 300;
const RESEND_INTERVAL = 200;
/** A long wait polls less often: after this share of its time so far. */
const POLL_SHARE = 0.1;
/** Maximum time in ms that a stopping worker takes to return its permits. */
const STOP_TIME_LIMIT = 1000;

/** The claims of one key. */
interface Claims {
  readonly all: Set<AttemptClaim>;
  hasChanged: boolean;
  wake?: () => void;
  reporting?: Promise<void>;
}

export class WorkerThrottles implements Throttles {
  private readonly worker = randomUUID();
  private readonly byKey = new Map<string, Claims>();
  /** Numbers the claims and the reports. */
  private count = 0;
  private isStopped = false;

  /** Throws ConfigInvalid if the throttles of `agents` cannot apply. `warn` gets the first error of an outage. */
  constructor(
    agents: readonly AnyAgent[],
    private readonly send: (key: string, report: ThrottleReport) => Promise<ThrottleReply>,
    private readonly warn: (message: string, error: unknown) => void,
  ) {
    checkThrottles(agents);
  }

  async acquire(...[agent, envelope, attempt]: Parameters<Throttles['acquire']>): Promise<ThrottlePermit> {
    attempt.context.signal.throwIfAborted();
    const key = throttleKey(agent, envelope);
    const claims = this.byKey.getOrInsertComputed(key, () => ({ all: new Set(), hasChanged: false }));
    const changed = (): void => {
      claims.hasChanged = true;
      claims.wake?.();
    };
    const { atOnce, perSecond } = agent.throttle;
    const undoes = envelope.kind === 'undo' ? (true as const) : undefined;
    const { throttled } = attempt;
    const id = String((this.count += 1));
    const tenant = envelope.tenant && hashTenant(envelope.tenant);
    const fields = {
      id,
      ...omitUndefined({ atOnce, perSecond, undoes, throttled, tenant, address: findAddress(envelope) }),
    };
    const claim = new AttemptClaim(key, fields, attempt, changed);
    claims.all.add(claim);
    changed();
    claims.reporting ??= this.keepReporting(key, claims);
    await claim.admitted;
    return claim;
  }

  /** Waits briefly until the last permits have been returned, and ends the reports. */
  async close(): Promise<void> {
    await within(
      Promise.all([...this.byKey.values()].flatMap(({ reporting }) => reporting ?? [])),
      STOP_TIME_LIMIT,
    );
    this.isStopped = true;
  }

  /** Reports until the throttle knows that all claims have ended, or their lease is over. Never rejects. */
  private async keepReporting(key: string, claims: Claims): Promise<void> {
    let answeredAt = performance.now();
    let failures = 0;
    while (!this.isStopped && claims.all.size > 0) {
      const sentAt = performance.now();
      const sent = [...claims.all].map((claim) => ({ claim, reported: claim.toReport(sentAt) }));
      const report = {
        worker: this.worker,
        turn: (this.count += 1),
        claims: sent.map((one) => one.reported),
      };
      claims.hasChanged = false;
      try {
        const reply = await this.send(key, report);
        [answeredAt, failures] = [performance.now(), 0];
        for (const { claim } of sent) claim.answered(reply, sentAt);
        // The throttle has already removed the claims that it refused.
        for (const { claim, reported } of sent) if (reported.id in reply.refused) claims.all.delete(claim);
      } catch (error) {
        const isBusy = error instanceof WorkflowBusy;
        for (const claim of claims.all) claim.isThrottleBusy = isBusy;
        // A single report may fail while the workflow continues as new.
        if ((failures += 1) === 2)
          this.warn(
            `The throttle "${key}" ${isBusy ? 'is busy' : 'does not answer'}, so its steps wait`,
            error,
          );
      }
      if (failures === 0 || performance.now() > answeredAt + LEASE)
        for (const { claim, reported } of sent) if (reported.ended) claims.all.delete(claim);
      if (failures > 0) await new Promise((resolve) => setTimeout(resolve, RESEND_INTERVAL).unref());
      else if (claims.all.size > 0 && !claims.hasChanged) await untilDue(claims);
    }
    this.byKey.delete(key);
  }
}

/** Returns a short name for a tenant, because the throttle's state has one per waiting step. */
function hashTenant(tenant: string): string {
  return createHash('sha256').update(tenant).digest('base64url').slice(0, 10);
}

/** Returns the address of a step that is an activity. The steps of batch rows run within the activity of their range. */
function findAddress({ kind, step }: Envelope): StepAddress | undefined {
  const info = findActivityInfo();
  const workflowId = info?.workflowExecution?.workflowId;
  if (workflowId === undefined || info?.workflowType === BATCH_WORKFLOW) return undefined;
  return kind === 'act' ? { workflowId, step } : undefined;
}

/** Resolves when a claim has changed, or the next report is due. */
async function untilDue(claims: Claims): Promise<void> {
  const now = performance.now();
  const polls = [...claims.all]
    .filter(({ isWaiting }) => isWaiting)
    .map(({ askedAt }) => Math.max(POLL_INTERVAL, POLL_SHARE * (now - askedAt)));
  let timer: NodeJS.Timeout | undefined;
  await new Promise<void>((resolve) => {
    claims.wake = resolve;
    timer = setTimeout(resolve, Math.min(RENEW_INTERVAL, ...polls));
  });
  clearTimeout(timer);
}
