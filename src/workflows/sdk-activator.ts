/** Access to the activator, which is the Temporal SDK's state of the running workflow. It has no public form. */
export { getActivator, maybeGetActivator } from '@temporalio/workflow/lib/global-attributes';
