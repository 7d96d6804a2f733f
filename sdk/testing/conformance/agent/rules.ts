// The conformance rules for resource agents that guard against a second copy, a hidden outage and a false report of
// readiness. ../rules.ts has the others.
//
// `law` is the requirement, and `why` its reason. ../finding.ts explains the other members.

import type { KitRule } from "../finding.ts";

export const HAZARD_RULES = {
  "sees-a-foreign-copy": {
    law: '`monitor` must not return "stopped" beside a copy of the service that the cluster has not started.',
    why: "An operator or a systemd unit may have started it, and the cluster would start a second copy. Use `defineDaemon`, or `findCopies`.",
    unreached: "the agent finds no copy that was started by hand, and the kit cannot tell whether there could be one",
  },
  "stops-what-is-left": {
    law: "When a daemon has died and left processes, `monitor` must fail and `stop` must end them.",
    why: "They hold its data and its ports. Call `daemon.stop` also when the main process is gone.",
    unreached: "the service has no daemon",
  },
  "silence-is-not-stopped": {
    law: '`monitor` must not return "stopped" when a check times out.',
    why: "A hung service still holds its data, while it is started on another node.",
    unreached: "`monitor` waits for no command or server",
  },
  "sees-errors": {
    law: "`monitor` must not report a healthy service when its health checks fail.",
    why: "Nobody would notice the outage. Check the status or the exit code, and return `failed` or `degraded`.",
    unreached: "`monitor` sends the service no request",
  },
  "start-heeds-its-check": {
    law: "A `start` that checks its daemon must not succeed while the check gets no answer.",
    why: "What depends on the service would be started before it serves. Fail when the wait ends: `pollUntil` returns false then.",
    unreached: "`start` runs no health check on a new daemon",
  },
  "errors-hide-no-trouble": {
    law: "An error within `monitor` must not hide a failure or a warning.",
    why: "Faults come together, and the service would look healthy or stopped. Do not catch an error that you cannot handle.",
    unreached: "`monitor` reports no trouble that an error could hide",
  },
  "keeps-its-declarations": {
    law: "An agent of `defineDaemon` must start no second copy, wait for its `address`, and notice a frozen daemon.",
    why: "The standard verbs do this. Call them in the verbs that you override, and pass on their results and errors.",
    unreached: "the agent finds no copy, or `start` looks for a conflict only after the launch",
  },
  "heeds-a-conflict": {
    law: "`promote` must not promote after `record.replace` has returned false.",
    why: "Another node has changed the record, and may be promoted. Read it again, or fail.",
    unreached: "`promote` does not replace the record first, or the world has no `state`",
  },
  "unseen-is-not-demoted": {
    law: "`monitor` must not report a promoted service as unpromoted or stopped when it could not check.",
    why: "That would confirm a demotion, and a second instance would be promoted.",
    unreached: "`monitor` makes no request",
  },
  "preflight-says-ready": {
    law: "`preflight` must not return not ready where `start` works.",
    why: "The cluster would report a failover at risk for ever, which hides a real risk.",
    faultless: true,
  },
  "preflight-sees-a-lack": {
    law: '`preflight` must not return "ready" where `start` fails for lack of a program or a file.',
    why: "Operators would learn of it only in a failover. Use `checkDaemon` and `checkFile`.",
    unreached: "`start` works without all that the kit can take away",
  },
  "applies-new-parameters": {
    law: "A `reload` that succeeds must apply each changed parameter.",
    why: "The service would keep its old value unnoticed. List in `reloadable` only what `reload` applies: any other change restarts the service.",
    unreached: "no `reload` succeeded with a value that changes the command or a file",
  },
} as const satisfies Readonly<Record<string, KitRule>>;

const ONE_NODE = "`start` uses no server that two nodes share, or the service does not belong to one node";

export const NODE_RULES = {
  "sees-where-it-runs": {
    law: '`monitor` must not return "running" for a service that runs on another node.',
    why: "The cluster probes every node, and would find the service active on all of them. Compare its holder with this node.",
    unreached: ONE_NODE,
  },
  "stops-only-here": {
    law: "`stop` must leave a service running that runs on another node.",
    why: "The cluster also stops a resource where it has failed or may be active. That would take it from the node that serves it.",
    unreached: ONE_NODE,
  },
} as const satisfies Readonly<Record<string, KitRule>>;
