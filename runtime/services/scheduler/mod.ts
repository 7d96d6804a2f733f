// The scheduler's entry point: planning, and the types of all results, which are read-only.
//
// An import of a value loads every stage. So two parts have entry points of their own: read.ts loads only the first
// three stages, and explain.ts adds the search for remedies, which no plan needs.

export { byPrimitive, type PrimitivePlan } from "./by-primitive.ts";
export type { Cluster, Colocation, Location } from "./compile/cluster.ts";
export type { Agent, Definition, Definitions, Primitive, Role, Values } from "./define/definitions.ts";
export { type Disturbance, disturbances } from "./explain/disturbances.ts";
export type { FailureCheck, ReportLine } from "./explain/format-report.ts";
export { mergedReasons } from "./explain/merge-reasons.ts";
export type { NodeView } from "./explain/node-view.ts";
export type { Effect } from "./explain/remedies/effects.ts";
export type { ChangeReport, NodeReport } from "./explain/remedies/searches.ts";
export type { Planned, SmallestChange } from "./explain/remedies/smallest-change.ts";
export type { ExplainReport, InstanceReport, ReportRequest } from "./explain/report.ts";
export type { Fact, Instance, Node, Observation, Row, Service, Ticket } from "./observe/state.ts";
export type * from "./result.ts";
export { blockedSteps, schedule, scheduleCluster } from "./schedule.ts";
