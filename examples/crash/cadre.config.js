// The built-in team, slowed down so that you can watch it. Each agent also writes a line to a ledger file
// when it starts and when it ends. From this file, the demo reads which steps really ran.
const { appendFileSync } = require('node:fs');
const { setTimeout: pause } = require('node:timers/promises');
const { defineAgent, defineTeam } = require('cadre');
const { researchTeam } = require('cadre/research');

const ledger = process.env.CRASH_LEDGER;
const write = (entry) => appendFileSync(ledger, `${JSON.stringify({ ...entry, worker: process.pid })}\n`);

const team = researchTeam();
const planner = team.find(({ name }) => name === 'planner');
const watched = team
  .filter(({ name }) => name !== 'planner')
  .map((agent) =>
    defineAgent({
      ...agent,
      policy: { ...agent.policy, heartbeatTimeout: '2s' },
      async act(input, context) {
        const { step, idempotencyKey, attempt } = context;
        write({ what: 'began', step, idempotencyKey, attempt });
        await pause(step === 'research-1' ? 400 : 1500, undefined, { signal: context.signal });
        const output = await agent.act(input, context);
        write({ what: 'ended', step, idempotencyKey, attempt });
        return output;
      },
    }),
  );

// The demo kills the leader, and the default lease waits 4 s.
module.exports = defineTeam({ cadre: 'crash-demo', lease: '1.5 s', agents: [planner, ...watched] });
