/**
 * Waits for a fresh sign of life from the workers of a version. Temporal's list of pollers is no such sign: it keeps
 * a stopped worker for minutes, and even renews its entry when its last poll ends. A queue has a worker if:
 *
 * 1. a worker has answered a probe on this queue, or on another queue that the same process polls, or
 * 2. a running activity of this queue has sent a heartbeat. A worker without a free slot cannot take a probe.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { Client } from '@temporalio/client';
import { tsToMs } from '../../core/time/sdk-time';
import { mapConcurrently } from '../../util/map-concurrently';
import { unlessNotFound } from '../connection/grpc-status';
import { PROBE_LIFETIME, endProbe, readProbe, sendProbe } from './probe';
import { type Poller, describeQueue, workerOf } from './queue';
import { type Queue, type Version, isSameQueue, readVersionQueues, runningOn } from './versions';

const READ_INTERVAL = 250;
/** Time in ms for which a sign counts. A worker may crash while the workers of another queue still start. */
const SIGN_LIFETIME = 20_000;
/** Time in ms after which a queue gets another probe. A frozen worker may have taken the last one. */
const PROBE_INTERVAL = 8000;
/** Time in ms for a probe to be answered before further requests are made. */
const ANSWER_TIME = 2000;
/** Number of running workflows that one round searches for heartbeats. */
const PAGE_SIZE = 50;

interface Probe {
  readonly id: string;
  readonly sentAt: number;
}

interface WatchedQueue {
  readonly queue: Queue;
  /** The unanswered probes. */
  probes: Probe[];
  probedAt: number;
  /** Time at which the latest sign was seen. */
  aliveAt: number;
  /** Time on the server's clock after which a heartbeat is fresh. */
  freshAfter: number;
}

/** Resolves as soon as all `queues` have a worker of `version`, or at the time `end`. Returns the queues without one. */
export async function waitForWorkers(
  client: Client,
  version: Version,
  queues: readonly Queue[],
  end: number,
): Promise<Queue[]> {
  const signs = new Signs(client, version, queues);
  try {
    for (;;) {
      await signs.collect();
      const silent = signs.olderThan(SIGN_LIFETIME).map(({ queue }) => queue);
      if (silent.length === 0 || Date.now() >= end) return silent;
      await signs.probe();
      await delay(READ_INTERVAL);
    }
  } finally {
    await signs.close();
  }
}

class Signs {
  private readonly watched: readonly WatchedQueue[];
  private firstProbeAt: number | undefined;
  private nextSearchAt = 0;
  private nextPageToken: Uint8Array | null = null;

  constructor(
    private readonly client: Client,
    private readonly version: Version,
    queues: readonly Queue[],
  ) {
    this.watched = queues.map((queue) => ({
      queue,
      probes: [],
      probedAt: 0,
      aliveAt: 0,
      freshAfter: 0,
    }));
  }

  olderThan(age: number): WatchedQueue[] {
    return this.watched.filter(({ aliveAt }) => Date.now() - aliveAt > age);
  }

  async probe(): Promise<void> {
    const due = this.olderThan(PROBE_INTERVAL).filter(
      ({ probedAt }) => Date.now() - probedAt > PROBE_INTERVAL,
    );
    if (due.length === 0) return;
    // Temporal would send the probe of an unregistered queue to the current version.
    const registered = await readVersionQueues(this.client, this.version);
    for (const one of due.filter(({ queue }) => registered.some((other) => isSameQueue(queue, other)))) {
      // Most workers poll all queues, so the first probe is usually enough.
      if (this.firstProbeAt !== undefined && Date.now() - this.firstProbeAt < ANSWER_TIME) return;
      const id = await sendProbe(this.client, this.version, one.queue);
      if (id === undefined) continue;
      one.probedAt = Date.now();
      one.probes.push({ id, sentAt: one.probedAt });
      this.firstProbeAt ??= one.probedAt;
    }
  }

  async collect(): Promise<void> {
    for (const one of this.watched) await this.readAnswers(one);
    const unanswered = this.olderThan(PROBE_INTERVAL).filter(
      ({ queue, probes: [first] }) =>
        queue.kind === 'activity' && first !== undefined && Date.now() - first.sentAt > ANSWER_TIME,
    );
    if (unanswered.length > 0 && Date.now() >= this.nextSearchAt) await this.searchHeartbeats(unanswered);
  }

  async close(): Promise<void> {
    await Promise.all(
      this.watched.flatMap(({ probes }) => probes.map(({ id }) => endProbe(this.client, id))),
    );
  }

  private async readAnswers(watched: WatchedQueue): Promise<void> {
    for (const probe of watched.probes) {
      const { startedAt, answeredBy } = await readProbe(this.client, probe.id, watched.queue);
      if (probe === watched.probes[0]) watched.freshAfter = Math.max(watched.freshAfter, startedAt);
      if (answeredBy === undefined && Date.now() - probe.sentAt < PROBE_LIFETIME * 1000) continue;
      watched.probes = watched.probes.filter((other) => other !== probe);
      await endProbe(this.client, probe.id);
      if (answeredBy !== undefined) await this.markQueuesOf(answeredBy, watched);
    }
  }

  /** Marks the queues of the process that has answered the probe of `probed`. */
  private async markQueuesOf(identity: string, probed: WatchedQueue): Promise<void> {
    const { deployment, buildId } = this.version;
    const hasVersion = (poller: Poller): boolean =>
      poller.deployment === deployment && poller.version === buildId;
    for (const one of this.watched) {
      const { pollers } = await describeQueue(this.client, one.queue.name, one.queue.kind);
      const own = pollers.filter((poller) => workerOf(poller) === workerOf({ identity }));
      // The list may lack a worker of a large fleet.
      if (own.some(hasVersion) || (one === probed && own.length === 0)) one.aliveAt = Date.now();
    }
  }

  /** Searches the next page of the version's running workflows. */
  private async searchHeartbeats(queues: readonly WatchedQueue[]): Promise<void> {
    const { workflowService } = this.client;
    const { namespace } = this.client.options;
    const { executions, nextPageToken } = await workflowService.listWorkflowExecutions({
      namespace,
      query: runningOn(this.version),
      pageSize: PAGE_SIZE,
      nextPageToken: this.nextPageToken,
    });
    this.nextPageToken = nextPageToken.length > 0 ? nextPageToken : null;
    // The whole namespace shares the rate limit for lists.
    if (this.nextPageToken === null) this.nextSearchAt = Date.now() + ANSWER_TIME;
    const described = await mapConcurrently(executions, 10, ({ execution = null }) =>
      workflowService.describeWorkflowExecution({ namespace, execution }).catch(unlessNotFound),
    );
    for (const activity of described.flatMap((one) => one?.pendingActivities ?? [])) {
      const { activityOptions, lastHeartbeatTime, lastDeploymentVersion: on } = activity;
      const one = queues.find(({ queue }) => queue.name === activityOptions?.taskQueue?.name);
      if (on?.deploymentName !== this.version.deployment || on.buildId !== this.version.buildId) continue;
      if (!one || !lastHeartbeatTime || tsToMs(lastHeartbeatTime) <= one.freshAfter) continue;
      one.freshAfter = tsToMs(lastHeartbeatTime);
      one.aliveAt = Date.now();
    }
  }
}
