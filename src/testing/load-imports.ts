/** `cadre/testing` loads its code at once, like a worker. Test helpers watch the clock and timers while agents run. */
import { loadDeferredImports } from '../util/deferred-imports';

loadDeferredImports();
