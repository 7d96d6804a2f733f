// Whether a cluster member is up, and whether it must be fenced, from its node_state.
// Source of the format: Pacemaker Explained, "Node Status".

import { isInMembership } from "../../../model/cib/sections.ts";
import { isTrue } from "../../../model/values/text.ts";
import type { Distrust, Node } from "./state.ts";
import { distrust, type NodeDraft, recheckAt, type Survey } from "./survey.ts";

interface Signs {
  /** It has ever been in the membership. */
  readonly seen: boolean;
  readonly inMembership: boolean;
  /** Its cluster manager is running. */
  readonly managerUp: boolean;
  readonly join: string | undefined;
  readonly expectedUp: boolean;
  readonly leaving: boolean;
  readonly fenceRequested: boolean;
  /** Its manager has not come up within node-pending-timeout. */
  readonly overdue: boolean;
}

type Reason = Exclude<Distrust, { instance: unknown }>["kind"];

/** A node that is to be fenced is online as long as it is in the membership. */
type Standing = Node["presence"] | { readonly fence: Reason } | "unclean";

/** The first rule that applies decides. */
type Rules = readonly (readonly [applies: (signs: Signs) => boolean, standing: Standing])[];

const isGone = (signs: Signs): boolean => !signs.inMembership && !signs.managerUp;

const WITH_FENCING: Rules = [
  [(signs) => signs.leaving && signs.managerUp, "online"],
  [(signs) => signs.leaving, "offline"],
  [(signs) => !signs.seen, { fence: "never-seen" }],
  [(signs) => signs.join === "banned", { fence: "refused" }],
  [(signs) => signs.fenceRequested && isGone(signs) && signs.join === "down", "offline"],
  [(signs) => signs.fenceRequested, { fence: "requested" }],
  [(signs) => !signs.expectedUp && signs.overdue, { fence: "pending-too-long" }],
  [(signs) => !signs.expectedUp && isGone(signs), "offline"],
  [(signs) => !signs.expectedUp, "pending"],
  [(signs) => !signs.inMembership, { fence: "lost" }],
  [(signs) => !signs.managerUp, { fence: "manager-lost" }],
  [(signs) => signs.join === "member", "online"],
  [(signs) => signs.join === "pending" || signs.join === "down", "pending"],
  [() => true, { fence: "refused" }],
];

const WITHOUT_FENCING: Rules = [
  [(signs) => !signs.inMembership, "offline"],
  [(signs) => signs.managerUp && signs.join === "member", "online"],
  [(signs) => !signs.managerUp && signs.expectedUp && !signs.leaving, "unclean"],
];

export function observeMembership(survey: Survey, node: NodeDraft): void {
  const { fencingEnabled, startupFencing } = survey.definitions.properties;
  if (node.state === undefined) {
    if (startupFencing) distrust(survey, node, { kind: "never-seen" });
    return;
  }

  const signs = signsOf(survey, node, node.state.attributes);
  const rules = fencingEnabled ? WITH_FENCING : WITHOUT_FENCING;
  const standing = rules.find(([applies]) => applies(signs))?.[1] ?? "offline";
  node.expectedUp = signs.expectedUp && !signs.leaving;

  if (standing === "unclean") {
    distrust(survey, node, { kind: "manager-lost" });
  } else if (typeof standing === "string") {
    node.presence = standing;
  } else {
    node.presence = signs.inMembership ? "online" : "offline";
    distrust(survey, node, { kind: standing.fence });
  }
}

function signsOf(survey: Survey, node: Node, state: Readonly<Record<string, string>>): Signs {
  const { properties, nowEpochSeconds } = survey.definitions;
  const { in_ccm: membership, crmd: manager, join, expected } = state;

  // Both are a word in old releases, and the time since which they hold in new ones.
  const memberSince = Number(membership);
  const managerUp = manager === "online" || Number(manager) > 0;

  const isWaiting = properties.nodePendingMs > 0 && memberSince > 1 && !managerUp;
  const deadline = memberSince + Math.round(properties.nodePendingMs / 1000);
  if (isWaiting) recheckAt(survey, deadline);

  const terminate = node.attributes.get("terminate");
  return {
    seen: membership !== undefined,
    inMembership: isInMembership(membership),
    managerUp,
    join,
    expectedUp: expected === "member",
    leaving: node.leaving,
    fenceRequested: isTrue(terminate) || Number(terminate) > 0,
    overdue: isWaiting && nowEpochSeconds >= deadline,
  };
}
