// The conformance rules. Their ids are stable, because users search for them.

import type { Rule } from "./finding.ts";

/** Rules for every call of every kind of plugin. */
export const CALL_RULES = {
  "lets-others-run": {
    law: "A function must not compute for long without an `await`.",
    why: "All instances of a plugin share one process. A loop that never lets go stops all of them, and their monitors fail.",
  },
  "obeys-the-signal": {
    law: "A function must end when `ctx.signal` fires.",
    why: "The signal is the deadline. A call that goes on works against the next one, such as a start against a stop.",
  },
  "declares-what-it-uses": {
    law: "What a plugin uses must stand in its `permissions`.",
    why: "A node denies everything else. The plugin would fail in the cluster, and not in your test.",
  },
  "keeps-secrets": {
    law: "Secrets must not stand in arguments, logs, errors or attributes.",
    why: "Everybody on the machine can read the arguments of a program. Give secrets in `env` or `input`.",
  },
  "awaits-its-work": {
    law: "A function must `await` what it begins.",
    why: "The cluster takes the next step when the function returns. What comes later meets a cluster that has moved on.",
  },
  "says-what-is-wrong": {
    law: "A function that fails must throw an error with a sentence, best an AgentError.",
    why: "The sentence is shown in `systole status`. It is all that an administrator has at night.",
  },
} as const satisfies Readonly<Record<string, Rule>>;

export const DEFINITION_RULES = {
  "is-well-defined": {
    law: "A node must be able to load the plugin, and its definition must be complete.",
    why: "A node refuses any other plugin.",
  },
} as const satisfies Readonly<Record<string, Rule>>;

export const AGENT_RULES = {
  ...DEFINITION_RULES,
  "promotion-is-whole": {
    law: "A service that can be promoted must be able to be demoted.",
    why: "The cluster demotes before it stops or moves the promoted instance. Without `demote` there would be two promoted instances, or none.",
  },
  "monitor-answers": {
    law: '`monitor` must answer "running", "promoted", "stopped", { failed: "why" } or a well-formed report.',
    why: "The cluster takes any other answer for a failure.",
  },
  "stopped-at-first": {
    law: '`monitor` must answer "stopped" where the service has never run.',
    why: "The cluster asks on every node before it starts a service. It stops what seems to run in two places.",
  },
  "monitor-only-looks": {
    law: "`monitor` must change nothing.",
    why: "It runs on every node, also where the service must not run.",
  },
  "start-works": {
    law: "When `start` returns, the service must work.",
    why: "Whatever depends on it is started next.",
  },
  "start-again": {
    law: "`start` must succeed when the service runs already.",
    why: "The cluster repeats a call when it does not know how the last one ended.",
  },
  "stop-leaves-nothing": {
    law: "When `stop` returns, nothing of the service must be left.",
    why: "The service is started on another node next. Two running copies destroy data.",
  },
  "stop-again": {
    law: "`stop` must succeed when the service is stopped already.",
    why: "The cluster repeats a call when it does not know how the last one ended. If a stop fails, the node is fenced.",
  },
  "starts-after-stop": {
    law: "`start` must work after a `stop`.",
    why: "The cluster restarts services on the same node.",
  },
  "sees-its-death": {
    law: '`monitor` must not answer "running" after the service was killed.',
    why: "Nobody would start it again.",
  },
  "sees-what-is-left": {
    law: '`monitor` must not answer "stopped" while processes of the service are left.',
    why: "The service is started on another node next, and both write the same data.",
  },
  "unseen-is-not-stopped": {
    law: '`monitor` must not answer "stopped" when it could not look.',
    why: 'The service is started on another node while it may run here. Throw an error, or answer { failed: "why" }.',
  },
  "tells-refusals": {
    law: "A function must fail when the machine refuses what it needs.",
    why: "The cluster believes that the work is done.",
  },
  "can-be-cut-off": {
    law: "A call can be cut off at any point, and the next call must cope with what is left.",
    why: "That happens at each deadline, and whenever a node dies. If a stop fails then, the node is fenced.",
  },
  "nothing-after-the-signal": {
    law: "A call whose signal has fired must do nothing and claim nothing.",
    why: "The cluster would count on something that nobody has seen.",
  },
  "forgets-nothing": {
    law: "What the agent has to remember must not be in variables of the module.",
    why: "The plugin's process can end at any time, and is then started again. Use `ctx.state`, or look at the service itself.",
  },
  "remembers-nothing-wrong": {
    law: 'After a restart of the machine, `monitor` must answer "stopped".',
    why: "`ctx.state` survives a restart, and the service does not. Nobody would start it again.",
  },
  "takes-new-parameters": {
    law: "Each call must use the parameters that it gets.",
    why: "An administrator can change them while the plugin's process runs. It also serves other resources.",
  },
  "keeps-parameters": {
    law: "A function must not change `ctx.params`.",
    why: "They are frozen in a cluster, so the call would fail there.",
  },
  "probes-without-software": {
    law: 'Where the software or its files are missing, `monitor` must answer "stopped" or fail with `not-installed`.',
    why: "The cluster probes every node, also those that cannot run the service. After any other failure it stops the service there, and fences the node if that fails too.",
  },
  "paused-is-not-stopped": {
    law: '`monitor` must not answer "stopped" for a service that is paused, starting or stopping.',
    why: "Its processes still exist and hold its data, while the service is started on another node.",
  },
  "ends-in-time": {
    law: "A function must end within its own entry in `timeouts`.",
    why: "Operations are configured with these timeouts. A late call is a failure, and a late stop gets the node fenced.",
  },
  "stops-a-hung-service": {
    law: "`stop` must end a service that no longer answers, by force and within its timeout.",
    why: "A hung service is the usual reason for a stop. If the stop fails, the node is fenced. Give the polite request a timeout, then kill.",
  },
  "stops-no-other": {
    law: "`stop` must leave other instances on the same machine running.",
    why: "Several resources can use one agent. Stopping or moving one of them would take the others down.",
  },
  "matches-whole-names": {
    law: "A name must be compared as a whole: `web` is not `web2`.",
    why: "The plugin would report the state of another service or machine, or stop that one.",
  },
  "promote-works": {
    law: 'After `promote`, also repeated, `monitor` must answer "promoted".',
    why: "Otherwise the cluster takes the promotion for failed.",
  },
  "promote-needs-a-service": {
    law: "`promote` must fail when the service does not run.",
    why: "The cluster would believe that there is a promoted instance.",
  },
  "demote-works": {
    law: "After `demote`, also repeated, the service must run unpromoted.",
    why: "Another node is promoted next. Two promoted instances destroy data.",
  },
  "starts-unpromoted": {
    law: "`start` must never promote.",
    why: "The cluster decides who is promoted, and there may be another one.",
  },
  "restarts-unpromoted": {
    law: "A promoted service that was killed must not start as promoted.",
    why: "Another instance has been promoted in the meantime. A crash skips `demote` and `stop`, so `start` itself must reset the role.",
  },
  "veto-changes-nothing": {
    law: "`veto` must only answer, with a reason or with undefined.",
    why: "It is asked before anything is decided, also for a plan that is never carried out.",
  },
  "actions-answer": {
    law: "An action must answer with a sentence or fail, and `stop` must work after it.",
    why: "The sentence is all that the operator sees. The cluster does not know what the action has begun, and may stop the service next.",
  },
  "reload-keeps-it-running": {
    law: "`reload` and `notify` must not disturb the service.",
    why: "They are called while people use it.",
  },
  migrates: { law: "After a migration, the service must run on the target.", why: "It is stopped on the source next." },
} as const satisfies Readonly<Record<string, Rule>>;

export const DEVICE_RULES = {
  ...DEFINITION_RULES,
  "power-answers": {
    law: '`power` must answer "on", "off" or "unknown".',
    why: "The cluster cannot use another answer.",
  },
  "reads-on": {
    law: '`power` must read "on" of a machine that is on, and change nothing.',
    why: "The cluster reads often, also when all is well.",
  },
  "off-is-true": {
    law: '`power` must answer "off" only when the machine is off.',
    why: "The cluster then starts its services elsewhere. If the machine still runs, data is destroyed.",
  },
  "off-is-seen": {
    law: "`power` must ask the device each time, and believe nothing that `setPower` has left behind.",
    why: "A command that was sent is not a machine that is off.",
  },
  "never-guesses-off": {
    law: '`power` must not take an answer that it does not understand for "off".',
    why: 'Devices answer strange things when they are busy or broken. A wrong "off" destroys data.',
  },
  "error-is-not-off": {
    law: '`power` must not take an HTTP error or a failed command for "off".',
    why: "An expired password or a busy device would confirm every fence, while the machine runs on.",
  },
  "unknown-target-is-not-off": {
    law: '`power` must not answer "off" for a target that the device does not know.',
    why: "A misspelled name, or a machine that has moved to another host, would count as fenced while it runs.",
  },
  "paused-is-not-off": {
    law: '`power` must not take a state such as "paused" or "stopping" for "off".',
    why: 'Such a machine still runs, or can resume with its services. Compare with the states that mean "off", and with no others.',
  },
  "matches-whole-names": AGENT_RULES["matches-whole-names"],
  "cuts-the-power": {
    law: "`setPower` off must not depend on the operating system of the machine.",
    why: "A node is fenced because it hangs, and then it ignores a request to shut down. Use the forced power-off.",
  },
  "logs-out": {
    law: "A function that logs out of the device must do so after an error too.",
    why: "Devices allow few sessions. Once failed calls have used them up, no fence can log in. Log out in a `finally`.",
  },
  "ends-in-time": {
    law: AGENT_RULES["ends-in-time"].law,
    why: "A call that is cut off at its timeout confirms nothing, and the services of the lost node keep waiting.",
  },
  "switches-off": {
    law: "After `setPower` off, also repeated, the machine must be off.",
    why: "The services of a lost node wait until it is off.",
  },
  "switches-no-other": {
    law: "`setPower` must switch no other machine.",
    why: "A healthy node would die, with everything that runs there.",
  },
  "switches-on": {
    law: "After `setPower` on, the machine must be on, or the call says `unimplemented`.",
    why: "The cluster waits for the node to come back.",
  },
  "check-works": {
    law: "`check` must succeed when the device answers, also while a machine is off, and fail when not.",
    why: "It warns before the device is needed.",
  },
  "unreached-is-not-off": {
    law: 'When the device cannot be reached, nothing may be read as "off" or claimed to be switched.',
    why: "The cluster would count on a node being off.",
  },
  "tells-refusals": {
    law: "`setPower` must fail when the device refuses.",
    why: "Otherwise the cluster waits until the deadline, and nobody learns why. Look at the status of the answer, or the exit code.",
  },
  "lists-what-it-reads": {
    law: "`power` must be able to read each machine that `list` names.",
    why: "People copy the names from there.",
  },
  "nothing-after-the-signal": AGENT_RULES["nothing-after-the-signal"],
  "can-be-cut-off": AGENT_RULES["can-be-cut-off"],
  "keeps-parameters": AGENT_RULES["keeps-parameters"],
} as const satisfies Readonly<Record<string, Rule>>;

export const SINK_RULES = {
  ...DEFINITION_RULES,
  "takes-every-kind": {
    law: "`deliver` must take alerts of every kind.",
    why: "The cluster sends all of them. What a sink does not want, it can leave out by itself.",
  },
  "takes-it-again": {
    law: "`deliver` must succeed when the same alert comes a second time.",
    why: "The cluster repeats a call when it does not know how the last one ended.",
  },
  "undelivered-is-no-success": {
    law: "`deliver` must fail when the recipient cannot be reached or refuses.",
    why: "The cluster believes that somebody knows, and the alert is lost.",
  },
  "nothing-after-the-signal": AGENT_RULES["nothing-after-the-signal"],
} as const satisfies Readonly<Record<string, Rule>>;

export const ARBITER_RULES = {
  ...DEFINITION_RULES,
  "created-once": {
    law: "An empty register must be read as nothing, and be created only once.",
    why: "Both halves of a new cluster would take the vote.",
  },
  "keeps-the-text": {
    law: "What was written must come back to the last character.",
    why: "The cluster compares it with what it has written.",
  },
  "one-replaces-it": {
    law: "Of two that have read the same, one replaces it, and the other must be told.",
    why: "Both halves would go on, each with all services.",
  },
  "never-the-same-tag": {
    law: "A text that comes back must be another content, with another tag.",
    why: "A half that slept would overwrite what it has never read.",
  },
  "unreached-is-no-answer": {
    law: "When the server cannot be reached, nothing may be read as empty or count as replaced.",
    why: "A half without the vote would go on.",
  },
  "nothing-after-the-signal": AGENT_RULES["nothing-after-the-signal"],
} as const satisfies Readonly<Record<string, Rule>>;

export const TRANSPORT_RULES = {
  ...DEFINITION_RULES,
  "same-links": {
    law: "Every node must have the same number of links.",
    why: "The cluster sends over each of them, and would take the missing one for broken.",
  },
  "arrives-whole": {
    law: "A datagram must arrive whole, once, at the node that it is for, on its link, with its sender.",
    why: "The cluster cannot read a part, and would believe that another node has spoken.",
  },
  "send-never-throws": {
    law: "`send` must return at once and never throw.",
    why: "The pulse of the node sends. An error there stops the node, and it is fenced.",
  },
  "drops-strangers": {
    law: "What comes from no configured peer must be dropped.",
    why: "Anybody in the network could speak for a node.",
  },
  "closes-twice": {
    law: "`close` can be called twice, nothing arrives after it, and the address is free again.",
    why: "A node that starts again needs its address at once.",
  },
  "leaves-the-bytes": {
    law: "`send` must not change the bytes that it gets, at once or later.",
    why: "The node sends the same bytes over the other links and to the other nodes.",
  },
  "errors-are-log-lines": {
    law: "After `open`, an error of a socket and bytes that nobody can read must be a line in the log, never an exception.",
    why: "An exception ends the pulse of the node, and the node is fenced.",
  },
  "keeps-order": {
    law: "With `provides.ordered`, datagrams of one sender on one link must arrive in the order in which they were sent.",
    why: "The cluster relies on it. UDP does not keep the order: number the datagrams, or say `ordered: false`.",
  },
  "names-a-used-address": {
    law: "`open` must say which address another program uses, and leave nothing open.",
    why: "It is the first thing that an administrator sees when two nodes have the same settings.",
  },
  "views-agree": {
    law: "All nodes must be told of the same views, in the same order.",
    why: "Two parts would believe different things about who is there.",
  },
  "is-in-its-views": {
    law: "Each view that a node is told of must have this node among its members.",
    why: "The node could not say what it belongs to.",
  },
  "names-rings-once": {
    law: "A ring that is over must not come back, and no other one may have its name.",
    why: "The cluster would take what was said in the old ring for news.",
  },
  "one-quorum": {
    law: "Two views without a common member must never have a quorum at the same time.",
    why: "Both parts would go on, each with all services, if nothing but the backend counted.",
  },
} as const satisfies Readonly<Record<string, Rule>>;
