/** The team: its leader and workers, breakers, budgets and costs, and what its agents know. */
import type { JSX } from 'preact';
import { Breakers } from '../team/breakers';
import { LeaderAndWorkers } from '../team/leader-and-workers';
import { Agents, Knowledge } from '../team/learning';
import { Schedules } from '../team/schedules';
import { Budgets, Costs } from '../team/spending';

export function TeamView(): JSX.Element {
  return (
    <main class="team">
      <header class="head">
        <h1>Team</h1>
      </header>
      <div class="cards">
        <LeaderAndWorkers />
        <Schedules />
        <Breakers />
        <Budgets />
        <Costs by="model" />
        <Costs by="tenant" />
        <Agents />
        <Knowledge />
      </div>
    </main>
  );
}
