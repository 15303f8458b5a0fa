// `npm run demo`, `npm run demo:NAME`: installs and builds what is missing, then runs the demo of an example.
const path = require('node:path');
const { ROOT, exitOnFailure, prepare } = require('./prepare');

/** Folder in examples/ for each demo. */
const DEMOS = {
  trip: 'trip',
  code: 'code',
  researchers: 'researchers',
  assistant: 'assistant',
  recall: 'recall',
  crash: 'crash',
  saga: 'publishing',
  offline: 'offline',
  fleet: 'fleet',
  serverless: 'serverless',
  all: 'one-system',
};

async function main(name) {
  if (!Object.hasOwn(DEMOS, name)) {
    throw new Error(`There is no demo "${name}", only ${Object.keys(DEMOS).join(', ')}.`);
  }
  await prepare();
  require(path.join(ROOT, 'examples', DEMOS[name], 'demo.js'));
}

exitOnFailure(main(process.argv[2]));
