/**
 * The Temporal SDK's conversions of times. They have no public form: `@temporalio/common` exports them only as
 * deprecated and for internal use.
 */
export { msToNumber, msToTs, tsToMs } from '@temporalio/common/lib/time';
