/** Checks the versions of the Temporal SDK packages. `cadre/testing` imports this file before all others. */
import { checkSdk } from '../client/sdk';

checkSdk();
