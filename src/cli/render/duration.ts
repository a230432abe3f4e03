export { duration } from '../../domain/text.ts';
