export { bytesText } from '../../../domain/text.ts';
