// Adds to a status the problems that need the CIB. Whoever has only the status can then list all its problems.

import type { Element } from "../../kernel/cib/element.ts";
import type { QuorumState } from "../../kernel/messages.ts";
import type { Problem } from "../../model/status/problem-schema.ts";
import type { ClusterStatus } from "../../model/status/schema.ts";
import { momentOfStatus, type StatusExtras, statusSteps } from "../../model/status.ts";
import type { Steps } from "../../model/steps.ts";
import { settingProblems } from "../checks/configuration/settings.ts";
import { waitingForData } from "../checks/data-bindings.ts";
import { diskProblems } from "../checks/nodes.ts";
import { strayProblems } from "../checks/strays.ts";
import { workProblems } from "../checks/work.ts";
import { problemLine } from "../problem.ts";
import { unfenceableMessage } from "../table/fencing.ts";

/** `ofNode`: the problems that only the reporting node knows. */
export function* examinedStatus(
  cib: Element,
  quorumState: QuorumState | undefined,
  extras: StatusExtras,
  ofNode: readonly Problem[] = [],
): Steps<ClusterStatus> {
  const moment = momentOfStatus(cib, extras);
  const ofSettings = yield* settingProblems(cib, moment, extras.plugins);
  const status = yield* statusSteps(cib, quorumState, extras);
  const ofState = [
    ...waitingForData(cib, status, moment),
    ...strayProblems(cib, status),
    ...workProblems(cib, status),
    ...ofNode,
  ];

  return {
    ...status,
    problems: [
      ...ofSettings.map(problemLine),
      // Without any fence device, one problem of the cluster replaces those of the nodes.
      ...(status.fencing.devices > 0 ? status.nodes.flatMap(unfenceableMessage) : []),
      ...[...status.nodes.flatMap(diskProblems), ...ofState].map(problemLine),
    ],
    reportedProblems: [...ofSettings, ...ofState],
  };
}
