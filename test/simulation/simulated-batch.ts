/** Runs one schedule: acts as the batch's workflow and its user, and compares the results with the world. */
import {
  type BatchInput,
  type RangeOutcome,
  type RowRecord,
  batchRoot,
} from '../../src/features/batch/core/batch';
import { type RowEntry, RowState, entriesByRow } from '../../src/features/batch/core/row-state';
import { taskAccount } from '../../src/core/budget/budget';
import { totalOf } from '../../src/core/budget/usage';
import { StoredRange } from '../../src/features/batch/storage/stored-range';
import { load } from '../../src/storage/stored-values';
import { Random } from '../support/random';
import { BATCH_ID, Cluster, type Fault } from './cluster';
import { MemoryArtifacts } from '../../src/testing/memory-artifacts';
import { type RowScript, type Scenario, type StepScript, allSteps, mayFail, scriptOf } from './scenario';
import { World } from './world';
import { rowTaskId } from '../../src/core/task/rows';

/** A batch that stops or waits more often than this counts as endless. */
const ROUNDS_MAXIMUM = 100;

export class SimulatedBatch {
  readonly world: World;
  readonly cluster: Cluster;
  /** The ends of the rows before failed rows are retried. */
  endings: readonly string[] = [];
  private readonly artifacts = new MemoryArtifacts();

  constructor(
    private readonly scenario: Scenario,
    seed: number,
    faults: ReadonlyMap<number, Fault>,
    trace?: (line: string) => void,
  ) {
    this.world = new World((id) => this.isRecorded(id), trace);
    this.cluster = new Cluster(this.world, this.artifacts, new Random(seed), faults, scenario);
    if (scenario.budget === 'blocks') this.world.limits.calls = seed % 2 === 0 ? 1000 : 110;
    else if (scenario.budget !== 'none') this.world.limits[scenario.budget] = 1;
  }

  async execute(): Promise<void> {
    const { world, scenario } = this;
    const batch = await this.upload();
    const results = await this.runToEnd(batch);
    this.endings = scenario.rows.map((row, index) => world.endingOf(row, results[index]?.kind ?? 'missing'));
    if (!scenario.retriesFailed || results.every(({ kind }) => kind === 'completed')) return;
    world.trace('retry the failed rows');
    world.isRepaired = true;
    await this.runToEnd({ ...batch, retries: 1 });
  }

  private async upload(): Promise<BatchInput> {
    const { rows: scripts, task, atOnce } = this.scenario;
    const count = scripts.length;
    const rows = await this.artifacts.put(
      Buffer.from(scripts.map((steps) => JSON.stringify({ steps })).join('\n')),
    );
    const ranges = await this.artifacts.put(Buffer.from(JSON.stringify([{ rows, first: 1, count }])));
    return { version: 2, task, ranges, rangeCount: 1, rowCount: count, atOnce };
  }

  private async runToEnd(batch: BatchInput): Promise<readonly RowRecord[]> {
    const { cluster, world, scenario } = this;
    const stored = new StoredRange(this.artifacts, batchRoot(BATCH_ID, batch), 0, batch.retries);
    for (let round = 0; round < ROUNDS_MAXIMUM; round += 1) {
      const request = { batch: { ...batch, ...this.budget() }, range: 0, atOnce: batch.atOnce };
      const end = await cluster.runRange(request);
      if (typeof end === 'string') await cluster.runRange({ ...request, stop: true });
      await Promise.all(cluster.zombies);
      if (end === 'budgetReached') {
        world.limits.calls += 1;
        world.limits.steps += 1;
      } else if (end === 'cancelled') {
        if (!scenario.cancel?.undo) continue;
        const undone = await cluster.runRange({ ...request, batch: { ...request.batch, undo: true } });
        await Promise.all(cluster.zombies);
        if (typeof undone !== 'string') await this.checkOpenRows(stored);
      } else if (end.open) {
        await this.checkOpenRows(stored);
        world.trace('a person answers');
        for (const task of cluster.tasks.values()) task.answer((step) => this.approves(step));
      } else return this.checkResults(stored, end);
    }
    throw new Error('The batch does not end');
  }

  private budget(): Pick<BatchInput, 'budget'> {
    const unit = this.scenario.budget === 'blocks' ? 'calls' : this.scenario.budget;
    if (unit === 'none') return {};
    const limit = this.world.limits[unit];
    const limits = { [unit]: limit };
    return {
      budget: { given: limits, lines: [{ account: taskAccount(BATCH_ID), limits, revision: limit }] },
    };
  }

  private approves(step: string): boolean {
    const { world, scenario } = this;
    const { id, approval } = scriptOf(scenario.rows.flat(), step) as StepScript;
    if (world.isRepaired || approval === 'yes') world.approved.add(id);
    return world.approved.has(id);
  }

  /** Checks that each row has all of its effects, has none, or waits for a person. */
  private async checkOpenRows(stored: StoredRange): Promise<void> {
    const entries = entriesByRow((await stored.journal.read()) as RowEntry[]);
    for (const [number, own] of entries) {
      const { end, handOver } = new RowState(own).facts;
      const task = this.cluster.tasks.get(rowTaskId(BATCH_ID, number));
      if (!handOver || task?.handOver !== handOver)
        await this.checkRow(this.scenario.rows[number - 1] ?? [], end);
    }
  }

  /** Returns the steps whose effects must stand. */
  private async checkRow(row: RowScript, end: RowRecord | null | undefined): Promise<RowScript> {
    if (end?.kind === 'completed') return this.world.checkAll(row, await load(this.artifacts, end.output));
    this.world.checkNothing(row);
    return [];
  }

  private async checkResults(stored: StoredRange, totals: RangeOutcome): Promise<readonly RowRecord[]> {
    const { world, scenario } = this;
    const results = (await stored.results()) ?? [];
    const completed = results.filter(({ kind }) => kind === 'completed').length;
    world.check(
      totals.completed === completed && totals.failed === scenario.rows.length - completed,
      'Wrong totals',
    );
    for (const [index, row] of scenario.rows.entries()) {
      const result = results[index];
      const isCompleted = result?.kind === 'completed';
      world.trace(`result ${JSON.stringify(result)}`);
      const kept = await this.checkRow(row, result);
      const hasCause = !world.isRepaired && mayFail(row.filter(({ isCaught }) => !isCaught));
      world.check(isCompleted || hasCause || world.hasLostWork, `Failure without a cause: row ${index + 1}`);
      for (const step of allSteps(row))
        world.check(
          this.counter(step.id) === (step.learns && kept.includes(step) ? 1 : 0),
          `Wrong knowledge: ${step.id}`,
        );
    }
    const { calls } = totalOf(results.flatMap(({ usage = [] }) => usage));
    const recorded = [...new Set(world.payments)].filter((id) => this.isRecorded(id)).length;
    const isRight = world.hasLostWork ? calls >= recorded : calls === world.payments.length;
    // A replaced worker may record a call after its row has ended.
    world.check(isRight || world.hasZombie, `Wrong cost: ${calls} calls reported, ${recorded} recorded`);
    if (scenario.budget === 'blocks') this.checkAccount();
    return results;
  }

  /** Checks that no block is left, and that only faults leave calls reserved. */
  private checkAccount(): void {
    const { world } = this;
    const { used, reserved, reservations, refused } = this.cluster.account;
    world.check(refused === 0, 'A block counts as refused');
    const blocks = Object.values(reservations).filter(({ calls }) => calls > 1);
    world.check(blocks.length === 0, `A block is left: ${JSON.stringify(blocks)}`);
    const isRight = world.hasLostWork || (used.calls === world.payments.length && reserved.calls === 0);
    world.check(isRight, `Wrong account: ${used.calls} used, ${reserved.calls} reserved`);
  }

  private counter(name: string): number {
    const operations = [...this.cluster.learned.values()].flat().filter((one) => one.name === name);
    return operations.reduce((sum, one) => sum + ('by' in one ? one.by : 0), 0);
  }

  private isRecorded(id: string): boolean {
    return [...this.artifacts.contents].some(
      // A journal has the record as a string.
      ([name, content]) =>
        name.includes('/journal-')
          ? Buffer.from(content).includes(`\\"result\\":\\"${id}\\"`)
          : name.includes('calls/') && Buffer.from(content).includes(`"result":"${id}"`),
    );
  }
}
