// The conformance rules of transports. `law` is the requirement, and `why` its reason. ../finding.ts explains the other
// members.

import type { KitRule } from "../finding.ts";
import { DEFINITION_RULES } from "../rules.ts";

export const TRANSPORT_RULES = {
  ...DEFINITION_RULES,
  "same-links": {
    law: "Every node must have the same number of links.",
    why: "The cluster sends over each of them, and would treat the missing one as down.",
    faultless: true,
  },
  "arrives-whole": {
    law: "A datagram must arrive whole, once, at the node that it is for, on its link, with its sender.",
    why: "The cluster cannot read a part, and would attribute it to the wrong node.",
    faultless: true,
  },
  "send-never-throws": {
    law: "`send` must return at once and never throw.",
    why: "The node's network thread calls it. An error there stops the node, and it is fenced.",
    faultless: true,
  },
  "drops-strangers": {
    law: "Datagrams from unknown senders must be dropped.",
    why: "Any host in the network could impersonate a node.",
    unreached: "no forged datagram has reached the transport",
  },
  "closes-twice": {
    law: "`close` can be called twice, nothing arrives after it, and the address is free again.",
    why: "A node that starts again needs its address at once.",
    faultless: true,
  },
  "leaves-the-bytes": {
    law: "`send` must not change the bytes that it gets, at once or later.",
    why: "The node sends the same bytes over the other links and to the other nodes.",
    faultless: true,
  },
  "errors-are-log-lines": {
    law: "After `open`, socket errors and malformed datagrams must be logged, never thrown.",
    why: "An exception stops the node's network thread, and the node is fenced.",
    unreached: "no forged datagram has reached the transport",
  },
  "keeps-order": {
    law: "With `provides.ordered`, datagrams of one sender on one link must arrive in the order in which they were sent.",
    why: "The cluster relies on it. UDP does not keep the order: number the datagrams, or declare `ordered: false`.",
  },
  "names-a-used-address": {
    law: "`open` must say which address another program uses, and leave nothing open.",
    why: "It is the first thing that an operator sees when two nodes have the same settings.",
    faultless: true,
  },
  "views-agree": {
    law: "All nodes must get the same views, in the same order.",
    why: "The nodes would disagree about the membership.",
    faultless: true,
  },
  "is-in-its-views": {
    law: "Every view that a node gets must include that node.",
    why: "The node could not determine its partition.",
  },
  "names-rings-once": {
    law: "A ring id must never be reused.",
    why: "The cluster would treat messages of the old ring as new.",
    unreached: "no node has had two rings",
  },
  "one-quorum": {
    law: "Two views without a common member must never have a quorum at the same time.",
    why: "Split brain: both partitions would run all services, if only the backend counted votes.",
    unreached: "the nodes were never in separate views",
  },
} as const satisfies Readonly<Record<string, KitRule>>;
