export { countOf } from '../../domain/text.ts';
