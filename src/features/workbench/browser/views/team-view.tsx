/** The team: its agents and tasks, leader and workers, breakers, budgets and costs, and what its agents know. */
import type { JSX } from 'preact';
import { call } from '../data/call';
import { usePolled } from '../data/use-polled';
import { Breakers } from '../team/breakers';
import { Days } from '../team/days';
import { LeaderAndWorkers } from '../team/leader-and-workers';
import { Knowledge } from '../team/learning';
import { Memories, Tasks } from '../team/members';
import { Schedules } from '../team/schedules';
import { Budgets, Costs } from '../team/spending';
import { TeamGraph } from '../team/team-graph';
import { TenantKnowledge } from '../team/tenant-knowledge';
import { UserKnowledge } from '../team/user-knowledge';

const BREAKERS_INTERVAL = 3000;

export function TeamView(): JSX.Element {
  const breakers = usePolled(() => call('breakers'), 'breakers', BREAKERS_INTERVAL);
  return (
    <main class="team">
      <header class="head">
        <h1>Team</h1>
      </header>
      <TeamGraph breakers={breakers.value ?? []} />
      <Days />
      <div class="cards">
        <Tasks />
        <LeaderAndWorkers />
        <Schedules />
        <Breakers polled={breakers} />
        <Budgets />
        <Costs by="model" />
        <Costs by="tenant" />
        <Memories />
        <Knowledge />
        <TenantKnowledge />
        <UserKnowledge />
      </div>
    </main>
  );
}
