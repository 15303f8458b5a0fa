/**
 * Checks the version of the Temporal SDK. `cadre/worker` imports this first, as `cadre/client` imports
 * `client/check-sdk`.
 */
import { checkSdk } from '../../client/sdk';

checkSdk();
