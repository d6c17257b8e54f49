export { ManualClock } from '../base/manual-clock.ts';
