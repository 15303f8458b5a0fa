// A team whose agents change a customer's plan. Each undo restores the plan before its own change, so its order shows.
import { randomUUID } from 'node:crypto';
import { ApplicationFailure } from '@temporalio/common';
import { z } from 'zod';
import type { AgentContext } from '../../../src/activities/agent-context';
import type { RunContext } from '../../../src/activities/run/run-context';
import { defineTask } from '../../../src/activities/tasks/define-task';
import { defineTeam } from '../../../src/activities/team/define-team';
import { modelAgent } from '../../../src/models/model-agent';
import { agent } from '../../support/agents';

const customers = new Map<string, Customer>();

export function fail(): never {
  throw ApplicationFailure.nonRetryable('The reply was lost', 'Lost');
}

/** The outside world of one test. It honours idempotency keys, also after their undo. */
export class Customer {
  readonly id = randomUUID();
  readonly log: string[] = [];
  plan = 'free';
  /** The agents that fail after their change. */
  failing = ['north'];
  /** Runs before each undo, by agent. */
  beforeUndo: Record<string, () => unknown> = {};
  lead: (context: AgentContext) => unknown = fail;
  /** The calls of each model. The provider of `first` fails after the last one. */
  scripts: Record<string, string[]> = {};
  private readonly earlier = new Map<string, string>();

  constructor(public run: (context: RunContext, id: string) => unknown) {
    customers.set(this.id, this);
  }

  upgrade(name: string, key: string): string {
    if (!this.earlier.has(key)) {
      this.earlier.set(key, this.plan);
      this.plan = name;
      this.log.push(name);
    }
    return this.failing.includes(name) ? fail() : name;
  }

  async undo(name: string, key: string): Promise<void> {
    await this.beforeUndo[name]?.();
    this.plan = this.earlier.get(key) ?? this.plan;
    this.log.push(`undo ${name}`);
  }
}

export function findCustomer(input: unknown): Customer {
  const [id = ''] = /[\da-f-]{36}/.exec(JSON.stringify(input)) ?? [];
  return customers.get(id) ?? fail();
}

const undoOf = (name: string) => (undo: { input: unknown; action: string }) =>
  findCustomer(undo.input).undo(name, undo.action);
const changeOf = (name: string) => (input: unknown, context: { idempotencyKey: string }) =>
  findCustomer(input).upgrade(name, context.idempotencyKey);
const upgrader = (name: string, skills: string[] = []) =>
  agent(name, changeOf(name), { skills, trusted: true, compensate: undoOf(name) });

export const north = upgrader('north', ['upgrade']);
export const gold = upgrader('gold');
export const pro = upgrader('pro');
export const mail = agent('mail', (input) => findCustomer(input).log.push('mail'));
export const look = agent('look', (input) => findCustomer(input).log.push('look'), { effect: 'read' });
export const lead = agent('lead', (input, context) => findCustomer(input).lead(context));

const clerk = (name: string, more: object) =>
  modelAgent({
    name,
    description: name,
    instructions: name,
    model: 'openai/gpt-6-luna',
    trusted: true,
    tools: {
      upgrade: {
        description: 'Upgrades',
        input: z.object({ task: z.string() }),
        trusted: true,
        onFailure: 'return',
        run: changeOf(name),
        compensate: undoOf(name),
      },
    },
    ...more,
  });
const helper = clerk('helper', {});
const expert = clerk('expert', {});
export const first = clerk('first', { skills: ['desk'], agents: [helper, expert] });
export const second = clerk('second', {
  skills: ['desk'],
  agents: [helper, expert, { agent: gold, onFailure: 'return' }],
});

export const job = defineTask({
  name: 'job',
  description: 'Runs a test',
  input: z.object({ customer: z.string() }),
  run: ({ customer }, context) => findCustomer(customer).run(context, customer),
});

export const team = defineTeam({
  agents: [
    north,
    upgrader('south', ['upgrade']),
    upgrader('west', ['upgrade']),
    gold,
    pro,
    mail,
    look,
    lead,
    first,
    second,
  ],
  tasks: [job],
});
