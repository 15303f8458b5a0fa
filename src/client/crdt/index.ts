/**
 * `cadre/knowledge` for Node. It has the same exports as in browsers. In addition, a replica in a file keeps
 * its id.
 */
import { useWriteClaims } from '../../knowledge/write-claims';
import { leaveClaim, takeClaim } from '../../storage/disk/write-claims';

useWriteClaims({ leave: leaveClaim, take: takeClaim });

export * from '../../knowledge';
