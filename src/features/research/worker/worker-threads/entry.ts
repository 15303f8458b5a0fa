/** Tasks for worker threads. Each export takes one argument, which must be cloneable. */
export { analyse } from './analyse';
export { checkCitations } from './check-citations';
export { findPassages } from './find-passages';
export { survey } from './survey';
