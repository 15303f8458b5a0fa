export * from '../../core/delegation/classify-call';
