// Each tenant collects its own findings across tasks. Pass `--tenant`; the agents need no code for it.
import { defineAgent, defineTask, defineTeam } from 'cadre';
import { z } from 'zod';

const analyst = defineAgent({
  name: 'analyst',
  description: 'Notes a finding',
  input: z.string(),
  output: z.string(),
  act(finding, { knowledge }) {
    knowledge.set('findings').add(finding);
    return 'noted';
  },
});

const reporter = defineAgent({
  name: 'reporter',
  description: "Lists the tenant's findings",
  input: z.null(),
  output: z.array(z.string()),
  async act(_input, { knowledge }) {
    const findings = await knowledge.set('findings').values();
    return findings as string[];
  },
});

const study = defineTask({
  name: 'study',
  description: 'Notes a finding, and reports all findings of the tenant',
  input: z.object({ finding: z.string() }),
  async run({ finding }, { call }) {
    await call(analyst, finding);
    return call(reporter, null);
  },
});

export default defineTeam({ agents: [analyst, reporter], tasks: [study] });
