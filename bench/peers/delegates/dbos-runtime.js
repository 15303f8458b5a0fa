/** The tool steps and the settings that both programs of DBOS share. */
import { DBOS } from '@dbos-inc/dbos-sdk';
import { tools } from '../../delegates/tools.js';

export const callTool = (name, input) => DBOS.runStep(() => tools[name](input), { name });

export function launch() {
  DBOS.setConfig({
    name: 'travel',
    systemDatabaseUrl: process.env.DATABASE_URL,
    logLevel: 'error',
    runAdminServer: false,
  });
  return DBOS.launch();
}
