// The entry point for `systole explain`: the report on a plan, with remedies. Its types are in mod.ts.

export { reportLines } from "./explain/format-report.ts";
export { explainedNodes } from "./explain/merge-reasons.ts";
export { EFFECTS } from "./explain/remedies/effects.ts";
export { explainReport } from "./explain/report.ts";
