// Runs tasks without a server: node one-process.mjs CONFIG
import { callTask } from 'cadre/testing';
import { importConfig } from 'cadre/worker';

const [, , config] = process.argv;
const { tasks } = await importConfig(config);
const approved = await callTask('letter', { guest: 'called-approval' }, { config });
const failure = await callTask('booking', { guest: 'called' }, { config }).catch(({ type }) => type);
console.log(JSON.stringify({ tasks: tasks.map(({ name }) => name).sort(), approved, failure }));
