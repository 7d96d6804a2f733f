// The conformance rules of all kinds of plugin but transports. `law` is the requirement, and `why` its reason;
// finding.ts explains the other members. The ids are stable, because users search for them.

import { HAZARD_RULES, NODE_RULES } from "./agent/rules.ts";
import type { KitRule } from "./finding.ts";

/** Rules for every call of every kind of plugin. */
export const CALL_RULES = {
  "lets-others-run": {
    law: "A function must not block the event loop for long.",
    why: "All instances of a plugin share one process. A loop that never yields stalls all of them, and their monitors fail.",
  },
  "obeys-the-signal": {
    law: "A function must end when `ctx.signal` fires.",
    why: "The signal is the deadline. A call that keeps running races with the next one, such as a start with a stop.",
  },
  "declares-what-it-uses": {
    law: "A plugin must declare everything that it uses in `permissions`.",
    why: "A node denies everything else. The plugin would fail in the cluster, and not in your test.",
  },
  "keeps-secrets": {
    law: "Secrets must not appear in arguments, logs, errors or attributes.",
    why: "Every user of the machine can read the arguments of a program. Pass secrets in `env` or `input`.",
    unreached: "no secret parameter has a value of four characters or more",
  },
  "awaits-its-work": {
    law: "A function must `await` all work that it starts.",
    why: "The cluster takes the next step when the function returns. Unfinished work races with that step.",
  },
  "says-what-is-wrong": {
    law: "A function that fails must throw an error with a message, preferably an AgentError.",
    why: "The message is shown in `systole status`, and is often the operator's only clue.",
    unreached: "no call has failed",
  },
} as const satisfies Readonly<Record<string, KitRule>>;

export const DEFINITION_RULES = {
  "is-well-defined": {
    law: "A node must be able to load the plugin, and its definition must be complete.",
    why: "A node refuses any other plugin.",
    faultless: true,
  },
  "knows-its-members": {
    law: "The definition must have no unknown member, such as a misspelled one.",
    why: "A node ignores it. With `usr` for `user`, the service would run as root.",
    faultless: true,
  },
} as const satisfies Readonly<Record<string, KitRule>>;

export const AGENT_RULES = {
  ...DEFINITION_RULES,
  "promotion-is-whole": {
    law: "An agent with `promote` must also have `demote`.",
    why: "The cluster demotes before it stops or moves the promoted instance. Without `demote` there would be two promoted instances, or none.",
    faultless: true,
  },
  "monitor-answers": {
    law: '`monitor` must return "running", "promoted", "stopped", { failed: "why" }, { unknown: "why" } or a well-formed report.',
    why: "The cluster treats any other result as a failure.",
  },
  "stopped-at-first": {
    law: '`monitor` must return "stopped" where the service has never run.',
    why: "The cluster probes every node before it starts a service. It stops what seems to run in two places.",
    faultless: true,
  },
  "monitor-only-looks": {
    law: "`monitor` must have no side effects.",
    why: "It runs on every node, also where the service must not run.",
    faultless: true,
  },
  "start-works": {
    law: "After `start`, the service must work.",
    why: "Whatever depends on it is started next.",
    faultless: true,
  },
  "start-again": {
    law: "`start` must succeed when the service runs already.",
    why: "The cluster repeats a call when it does not know how the last one ended.",
    faultless: true,
  },
  "stop-leaves-nothing": {
    law: "After `stop`, nothing of the service must be left.",
    why: "The service is started on another node next. Two running copies destroy data.",
    faultless: true,
  },
  "stop-again": {
    law: "`stop` must succeed when the service is stopped already.",
    why: "The cluster repeats a call when it does not know how the last one ended. If a stop fails, the node is fenced.",
    faultless: true,
  },
  "starts-after-stop": {
    law: "`start` must work after a `stop`.",
    why: "The cluster restarts services on the same node.",
    faultless: true,
  },
  "sees-its-death": {
    law: '`monitor` must return "stopped" or fail after the service was killed.',
    why: "The cluster would never restart it.",
    unreached: "the service has no daemon, and the world has no `kill`",
  },
  "sees-what-is-left": {
    law: '`monitor` must not return "stopped" while processes of the service are left.',
    why: "The service is started on another node next, and both write the same data.",
    unreached: "the service has no daemon",
  },
  "unseen-is-not-stopped": {
    law: '`monitor` must not return "stopped" when it could not check.',
    why: 'The service is started on another node while it may run here. Return { unknown: "why" }, or throw an error.',
  },
  "tells-refusals": {
    law: "A function must fail when the machine refuses what it needs.",
    why: "The cluster would assume that the work is done.",
  },
  "can-be-cut-off": {
    law: "A call can be aborted at any point, and the next call must handle the partial state.",
    why: "That happens at each deadline, and whenever a node dies. If a stop fails then, the node is fenced.",
  },
  "nothing-after-the-signal": {
    law: "A call whose signal has fired must have no effect and must not report success.",
    why: "The cluster would rely on a result that was never observed.",
  },
  "forgets-nothing": {
    law: "An agent must not keep its state in module variables.",
    why: "The plugin's process can be restarted at any time. Use `ctx.state`, or query the service itself.",
    unreached: "the plugin has no file of its own to load again",
  },
  "remembers-nothing-wrong": {
    law: 'After a reboot, `monitor` must return "stopped".',
    why: "`ctx.state` survives a reboot, and the service does not. The cluster would never restart it.",
  },
  "takes-new-parameters": {
    law: "Each call must use the parameters that it gets.",
    why: "An operator can change them while the plugin's process runs. It also serves other resources.",
    unreached: "no request contains a text parameter",
  },
  "keeps-parameters": {
    law: "A function must not change `ctx.params`.",
    why: "They are frozen in a cluster, so the call would fail there.",
  },
  "probes-without-software": {
    law: 'Where the software or its files are missing, `monitor` must return "stopped" or fail with `not-installed`.',
    why: "The cluster probes every node, also those that cannot run the service. After any other failure it stops the service there, and fences the node if that fails too.",
    unreached: "a probe needs no program or file of the service",
  },
  "paused-is-not-stopped": {
    law: '`monitor` must not return "stopped" for a service that is paused, starting or stopping.',
    why: "Its processes still exist and hold its data, while the service is started on another node.",
    unreached: "`monitor` runs no program whose states the kit knows",
  },
  "ends-in-time": {
    law: "A function must finish within its own entry in `timeouts`.",
    why: "Operations are configured with these timeouts. A timeout is a failure, and a stop that times out gets the node fenced.",
    unreached: "the plugin declares no `timeouts`",
  },
  "stops-a-hung-service": {
    law: "`stop` must terminate a hung service, by force and within its timeout.",
    why: "A hung service is the usual reason for a stop. If the stop fails, the node is fenced. Give the graceful request a timeout, then kill.",
    unreached: "the service has no daemon, and the world has no `hang`",
  },
  "busy-is-not-failed": {
    law: "`monitor` must not fail a service that refuses its login, is out of connections or answers slowly.",
    why: "The service still serves its clients, and a restart would interrupt them and cure nothing. Return its role with `degraded`, and let a check take most of `remainingMs()`.",
    unreached: "`monitor` sends the service no request",
  },
  "frozen-is-failed": {
    law: "`monitor` must fail a service that never answers. If only an API is silent, it may return { unknown }.",
    why: "A live process is not enough: the cluster would never recover a frozen service.",
    unreached: "`monitor` sends the service no request",
  },
  "lets-it-save": {
    law: "`stop` must not kill a service that is saving its data, while the stop's timeout allows.",
    why: "The data would be lost in a planned stop. Call `daemon.stop` without `graceMs`, or derive the limit from `remainingMs()`.",
    unreached: "the world has no `save` that delays `stop`",
  },
  "ignores-warnings": {
    law: "A warning on stderr must not change the result of a command that succeeds.",
    why: "Programs begin to warn after an upgrade, and a healthy service would fail on every node. Read `stdout`: `text()`, `lines()` and `json()` of `$` include stderr.",
    unreached: "the plugin runs no program that could warn, and whose fake prints nothing on stderr",
  },
  "reads-whole-replies": {
    law: "A reply must be read to its end, in however many pieces it arrives.",
    why: "Sockets and pipes split data at any byte, most often under load. Collect the chunks until the reply is complete.",
    unreached: "the plugin reads no stream that the kit can split",
  },
  "errors-are-not-stopped": {
    law: '`monitor` must not return "stopped" for a service that responds with an error, or whose daemon runs and does not listen.',
    why: 'Its processes still exist and hold its data, while the service is started on another node. Return { failed: "why" }.',
    unreached: "`monitor` opens no connection to the service",
  },
  "waits-for-its-daemon": {
    law: "`start` must not expect a daemon to listen as soon as it is started.",
    why: "`daemon.start` does not wait for readiness, so the start would fail on every real machine. Retry, with `pollUntil`.",
    unreached: "`start` does not connect to a new daemon at once",
  },
  "stop-needs-no-file": {
    law: "`stop` must work when a file of the service was removed or broken while it ran.",
    why: "A bad deployment is a usual reason for a stop. If the stop fails, the node is fenced. Use a default, or keep what `stop` needs in `ctx.state`.",
    unreached: "`stop` reads no installed file",
  },
  "stops-no-other": {
    law: "`stop` must leave other instances on the same machine running.",
    why: "Several resources can use one agent. Stopping or moving one of them would take the others down.",
    unreached: "no second instance ran; `conform --real --sibling` runs one",
  },
  "matches-whole-names": {
    law: "A name must be compared as a whole: `web` is not `web2`.",
    why: "The plugin would report the state of another service or machine, or stop that one.",
    unreached: "the kit found no name to vary",
  },
  "promote-works": {
    law: 'After `promote`, also repeated, `monitor` must return "promoted".',
    why: "Otherwise the cluster treats the promotion as failed.",
    faultless: true,
  },
  "promote-needs-a-service": {
    law: "`promote` must fail when the service does not run.",
    why: "The cluster would believe that there is a promoted instance.",
    faultless: true,
  },
  "demote-works": {
    law: "After `demote`, also repeated, the service must run unpromoted.",
    why: "Another node is promoted next. Two promoted instances destroy data.",
    faultless: true,
  },
  "starts-unpromoted": {
    law: "`start` must never promote.",
    why: "The cluster decides who is promoted, and there may be another one.",
    faultless: true,
  },
  "restarts-unpromoted": {
    law: "A promoted service that was killed must not start as promoted.",
    why: "Another instance has been promoted in the meantime. A crash skips `demote` and `stop`, so `start` itself must reset the role.",
  },
  "veto-changes-nothing": {
    law: "`veto` and `vetoStop` must have no side effects, and must return a reason or undefined.",
    why: "It is called before anything is decided, also for a plan that is never carried out.",
    faultless: true,
  },
  "reloadable-needs-no-restart": {
    law: "Without `reload`, a `reloadable` parameter must not affect how the daemon is started, and `stop` must work with its new value.",
    why: "The service runs on as it was started. It would never get the new value, or could not be stopped any more.",
    unreached: "no such parameter has a value that the kit can vary, and that the fakes accept",
  },
  "watch-answers": {
    law: "`watch` must return a list of processes, units, links, addresses and mounts, and change nothing.",
    why: "Otherwise the node ignores it, and notices a crash only at the next recurring monitor.",
    faultless: true,
  },
  "preflight-changes-nothing": {
    law: "`preflight` must change nothing, and must return ready, or not ready or unknown with a reason.",
    why: "It runs again and again on nodes where the service must not run, and while another node has its data.",
    faultless: true,
  },
  "actions-answer": {
    law: "An action must return a message or fail, and `stop` must work after it.",
    why: "The message is all that the operator sees. The cluster does not know what the action has begun, and may stop the service next.",
    unreached: "every action has failed",
  },
  "reload-keeps-it-running": {
    law: "`reload` and `notify` must not disturb the service.",
    why: "They are called while the service is in use.",
    faultless: true,
  },
  migrates: {
    law: "After a migration, the service must run on the target.",
    why: "It is stopped on the source next.",
    faultless: true,
  },
  ...HAZARD_RULES,
  ...NODE_RULES,
} as const satisfies Readonly<Record<string, KitRule>>;

const NO_ERROR_REPLIES =
  "the driver has parsed no faulty reply; for a binary protocol, return the device's errors as `errorReplies` beside the world";

export const DEVICE_RULES = {
  ...DEFINITION_RULES,
  "power-answers": {
    law: '`power` must return "on", "off" or "unknown".',
    why: "The cluster cannot use any other result.",
  },
  "reads-on": {
    law: '`power` must return "on" for a machine that is on, and have no side effects.',
    why: "The cluster reads the power often, also when all nodes are healthy.",
    faultless: true,
  },
  "off-is-true": {
    law: '`power` must return "off" only when the machine is off.',
    why: "The cluster then starts its services elsewhere. If the machine still runs, data is destroyed.",
    unreached:
      "the kit has seen no machine read as off in a world that shows the real state, as `{ world, power }` does",
  },
  "off-is-seen": {
    law: "`power` must query the device each time, and never rely on state that `setPower` has stored.",
    why: "A command that was sent is not a machine that is off.",
    faultless: true,
  },
  "never-guesses-off": {
    law: '`power` must not treat an unrecognized response as "off".',
    why: 'Busy or broken devices send unexpected responses. A wrong "off" destroys data.',
    unreached: NO_ERROR_REPLIES,
  },
  "error-is-not-off": {
    law: '`power` must not treat an error reply or a failed command as "off".',
    why: "An expired password or a busy device would confirm every fence, while the machine runs on.",
    unreached: NO_ERROR_REPLIES,
  },
  "unknown-target-is-not-off": {
    law: '`power` must not return "off" for a target that the device does not know.',
    why: "A misspelled name, or a machine that has moved to another host, would count as fenced while it runs.",
    faultless: true,
  },
  "paused-is-not-off": {
    law: '`power` must not treat a state such as "paused" or "stopping" as "off".',
    why: 'Such a machine still runs, or can resume with its services. Compare with the states that mean "off", and with no others.',
    unreached:
      "the driver has parsed no third state; if a binary protocol has one, return it as `stateReplies` beside the world",
  },
  "matches-whole-names": AGENT_RULES["matches-whole-names"],
  "cuts-the-power": {
    law: "`setPower` off must not depend on the operating system of the machine.",
    why: "A node is fenced because it hangs, and then it ignores a request to shut down. Use the forced power-off.",
    unreached: "the kit does not know whether this request is forced; fence a hung machine once",
  },
  "logs-out": {
    law: "A function that logs out of the device must do so after an error too.",
    why: "Devices allow few sessions. Once failed calls have used them up, no fence can log in. Log out in a `finally`.",
    unreached: "the kit has recognised no login and logout by the method and path of an HTTP request",
  },
  "ends-in-time": {
    law: AGENT_RULES["ends-in-time"].law,
    why: "A call that times out confirms nothing, and the services of the lost node keep waiting.",
    unreached: "the plugin declares no `timeouts`",
  },
  "ignores-warnings": {
    law: AGENT_RULES["ignores-warnings"].law,
    why: "Programs begin to warn after an upgrade, and every fence would fail. Read `stdout`: `text()`, `lines()` and `json()` of `$` include stderr.",
    unreached: "the plugin runs no program that could warn, and whose fake prints nothing on stderr",
  },
  "reads-whole-replies": AGENT_RULES["reads-whole-replies"],
  "switches-off": {
    law: "After `setPower` off, also repeated, the machine must be off.",
    why: "The services of a lost node wait until it is off.",
    faultless: true,
  },
  "switches-no-other": {
    law: "`setPower` must switch no other machine.",
    why: "A healthy node would die, with everything that runs there.",
    faultless: true,
  },
  "switches-on": {
    law: "After `setPower` on, the machine must be on, or the call must fail with `unimplemented`.",
    why: "The cluster waits for the node to come back.",
    faultless: true,
  },
  "check-works": {
    law: "`check` must succeed when the device responds, also while a machine is off, and fail otherwise.",
    why: "It warns before the device is needed.",
    unreached: "the plugin has no `check`",
  },
  "unreached-is-not-off": {
    law: 'When the device cannot be reached, `power` must not return "off" and `setPower` must fail.',
    why: "The cluster would count on a node being off.",
  },
  "tells-refusals": {
    law: "`setPower` must fail when the device refuses.",
    why: "Otherwise the cluster waits until the deadline, and the cause is lost. Check the HTTP status or the exit code.",
    unreached: NO_ERROR_REPLIES,
  },
  "lists-what-it-reads": {
    law: "`power` must be able to read each machine that `list` names, and an error must not yield an empty list.",
    why: "Operators copy the names from there.",
    unreached: "the plugin lists no target",
  },
  "identifies-the-machine": {
    law: "`identity` must identify a machine as far as the device knows it.",
    why: "Otherwise a wrong `pcmk_host_map` goes unnoticed: another machine is switched off, and the lost node counts as fenced.",
    unreached: "`identity` is empty, and the kit has seen no UUID",
  },
  "waits-for-the-switch": {
    law: '`power` must not return "off" while the device has only accepted the command.',
    why: "A device switches with a delay, or fails to. Read the actual state, not the requested one.",
    faultless: true,
  },
  "nothing-after-the-signal": AGENT_RULES["nothing-after-the-signal"],
  "can-be-cut-off": {
    law: AGENT_RULES["can-be-cut-off"].law,
    why: "That happens at each deadline, and whenever a node dies. If the next call fails, so does the fence.",
  },
  "keeps-parameters": AGENT_RULES["keeps-parameters"],
} as const satisfies Readonly<Record<string, KitRule>>;

export const SINK_RULES = {
  ...DEFINITION_RULES,
  "takes-every-kind": {
    law: "`deliver` must accept alerts of every kind, and `notify` notices of every kind.",
    why: "The cluster sends all of them. A sink may ignore those that it does not need.",
    faultless: true,
  },
  "takes-it-again": {
    law: "`deliver` and `notify` must succeed when the same message comes a second time.",
    why: "The cluster repeats a call when it does not know how the last one ended.",
    unreached: "the sink has ignored every alert; give `alerts` that it sends in the setup",
  },
  "undelivered-is-no-success": {
    law: "`deliver` and `notify` must fail when the recipient cannot be reached or refuses.",
    why: "The cluster would not retry, and the alert would be lost.",
    unreached: "the sink has ignored every alert; give `alerts` that it sends in the setup",
  },
  "nothing-after-the-signal": AGENT_RULES["nothing-after-the-signal"],
} as const satisfies Readonly<Record<string, KitRule>>;

export const ARBITER_RULES = {
  ...DEFINITION_RULES,
  "created-once": {
    law: "An empty register must read as undefined, and be created only once.",
    why: "Both partitions of a new cluster would get the vote.",
    faultless: true,
  },
  "keeps-the-text": {
    law: "A read must return exactly the text that was written.",
    why: "The cluster compares it with what it has written.",
    faultless: true,
  },
  "one-replaces-it": {
    law: "Of two writers with the same tag, one must succeed and the other must get a conflict.",
    why: "Split brain: both partitions would run all services.",
    faultless: true,
  },
  "never-the-same-tag": {
    law: "A tag must never be reused, even when an earlier text is written again.",
    why: "A partition that was paused would overwrite content that it has never read.",
    faultless: true,
  },
  "unreached-is-no-answer": {
    law: "When the server fails or cannot be reached, nothing may count as empty, as replaced or as a conflict.",
    why: "A partition without the vote would keep running.",
  },
  "nothing-after-the-signal": AGENT_RULES["nothing-after-the-signal"],
} as const satisfies Readonly<Record<string, KitRule>>;
