/** The team: its agents and tasks, leader and workers, breakers, budgets and costs, and what its agents know. */
import type { JSX } from 'preact';
import { Breakers } from '../team/breakers';
import { Days } from '../team/days';
import { LeaderAndWorkers } from '../team/leader-and-workers';
import { Knowledge } from '../team/learning';
import { Agents, Tasks } from '../team/members';
import { Schedules } from '../team/schedules';
import { Budgets, Costs } from '../team/spending';
import { UserKnowledge } from '../team/user-knowledge';

export function TeamView(): JSX.Element {
  return (
    <main class="team">
      <header class="head">
        <h1>Team</h1>
      </header>
      <Days />
      <div class="cards">
        <Agents />
        <Tasks />
        <LeaderAndWorkers />
        <Schedules />
        <Breakers />
        <Budgets />
        <Costs by="model" />
        <Costs by="tenant" />
        <Knowledge />
        <UserKnowledge />
      </div>
    </main>
  );
}
