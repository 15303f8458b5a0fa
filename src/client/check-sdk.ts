/**
 * Must be the first import of `cadre/client`. If the packages of the Temporal SDK have different versions,
 * loading them may fail with an error that does not name the versions.
 */
import { checkSdk, isBundled } from './sdk';

// A bundle contains the SDK, so the installed packages do not matter.
if (!isBundled()) checkSdk(['client', 'common', 'proto']);
