/** The results of `evaluate`. start.ts has the function that runs it. */

export { INDEX_SEARCH } from '../programs/common/discovery.ts';
export { adviceFor, PUBLIC_GUIDE, STEPS, type StepName, type StepResult } from '../setup/evaluation/result.ts';
export { surveyForEvaluation } from '../setup/evaluation/survey.ts';
