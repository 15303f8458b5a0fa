// Rehearses the task `rehearsed` with the team of the current folder, and prints the estimate and the report.
// A rehearsal continues only for 20 hours. So the argument sets the clock, in ms since 1970, until the estimate is made.
const { resolve } = require('node:path');
const { CadreClient } = require('cadre/client');
const { createJiti } = require('jiti');

/** Returns a function that restores the clock. */
function setClock(time) {
  const RealDate = Date;
  const offset = time - RealDate.now();
  const now = () => RealDate.now() + offset;
  globalThis.Date = new Proxy(RealDate, {
    construct: (_, args) => (args.length === 0 ? new RealDate(now()) : new RealDate(...args)),
    get: (_, name) => (name === 'now' ? now : RealDate[name]),
  });
  return () => void (globalThis.Date = RealDate);
}

async function main() {
  const team = createJiti(__filename)(resolve('team/cadre.config.ts')).default;
  const restoreClock = setClock(Number(process.argv[2]));
  const client = await CadreClient.connect({ cadre: 'hotel' });
  let estimate;
  const report = await client.rehearse({
    team,
    only: { id: 'rehearsed' },
    instructions: 'You are the trainee.',
    budget: { calls: 10 },
    atOnce: 1,
    onEstimate(made) {
      estimate = made;
      restoreClock();
    },
  });
  await client.close();
  console.log(JSON.stringify({ estimate, report }));
}

main().catch((error) => console.log(JSON.stringify({ error: String(error) })));
