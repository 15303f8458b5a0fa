// Rehearses the task `rehearsed` with the team of the current folder, and prints the report.
const { resolve } = require('node:path');
const { CadreClient } = require('cadre/client');
const { createJiti } = require('jiti');

async function main() {
  const team = createJiti(__filename)(resolve('team/cadre.config.ts')).default;
  const client = await CadreClient.connect({ cadre: 'hotel' });
  const report = await client.rehearse({
    team,
    only: { id: 'rehearsed' },
    instructions: 'You are the trainee.',
    budget: { calls: 10 },
    atOnce: 1,
  });
  await client.close();
  console.log(JSON.stringify({ report }));
}

main().catch((error) => console.log(JSON.stringify({ error: String(error) })));
