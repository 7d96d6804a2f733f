// The shapes of the control API's responses at feature levels 1 and 4. Clients of those releases reject anything else,
// so the server narrows its responses to these shapes (client-level.ts). This records what was released: never add a
// member. Later clients ignore unknown members and need no record.
//
// `closed("a b", { c })` is an object with only the members a, b and c, of which c has a shape of its own. An `open`
// object may have more members. An array has the shape of its items.

import { closed, either, oneOf, open, type Shape } from "../protocol/control/shape.ts";

/** The released levels with strict clients. */
export type StrictLevel = 1 | 4;

const version = closed("adminEpoch epoch numUpdates");
const document = closed("element", { version });
const severity = oneOf("info", "warning", "error");
const event = closed("epochMs kind code text node resource durationMs", { severity });
const fenceState = oneOf("pending", "done", "failed");
const confinement = oneOf("sandboxed", "not sandboxed", "refused");
const pluginState = oneOf("running", "starting", "refused");
const moves = open({ step: oneOf("waiting", "stopping", "stopped", "starting", "migrating") });
const refused = closed("code reason", { outcome: oneOf("refused") });
const accepted = closed("accepted");

const path = closed("name id");
const patchset = closed("", {
  source: version,
  target: version,
  changes: either(
    closed("position element", { operation: oneOf("create"), path }),
    closed("set unset", { operation: oneOf("modify"), path }),
    closed("position", { operation: oneOf("move"), path }),
    closed("position", { operation: oneOf("delete"), path }),
  ),
});
const pastChange = closed("number who why epochMs changes characters", {
  version,
  patch: closed("", { forth: patchset, back: patchset }),
});

function quorumStateShape(level: StrictLevel): Shape {
  const view = {
    id: closed("number proposer"),
    members: closed("primaryNumber seniority id incarnation featureLevel"),
    departures: closed("id incarnation", { cause: oneOf("left", "silent", "restarted", "unreachable") }),
  };
  const backendVotes = closed("expected twoNode device");
  return closed("coordinator quorate primary established primaryNumber votes expectedVotes reason", {
    view: level === 1 ? closed("", view) : closed("backendQuorate", { ...view, backendVotes }),
    missing: closed("id incarnation", { account: oneOf("left", "fenced", "outvoted", "loss-accepted", "unaccounted") }),
  });
}

function status(level: StrictLevel): Shape {
  const first = "cluster epochMs cib acceptsLoss alertProblems heldSinceMs longestLagMs stateDirectory stopping";
  return closed(level === 1 ? first : `${first} changedAt fencingProblems precedenceProblem advice`, {
    node: closed("id name incarnation pid startedEpochMs version featureLevel"),
    nodes: closed("id name votes"),
    standing: quorumStateShape(level),
    transport: closed("name links", {
      peers: closed("id name sent received dropped lastDrop", { links: closed("address silenceMs") }),
    }),
    inFlight: closed("id subject plugin verb ageMs timeoutMs overdue", {
      kind: oneOf("agent", "device", "alert", "arbiter"),
    }),
    plugins: closed("held", { confinement, used: closed("plugin problem", { state: pluginState }) }),
    operations: closed("what sinceMs"),
    transition: closed("number actions confirmed reason", level === 1 ? {} : { moves }),
    fencingHistory: closed("target device by epochMs durationMs text", {
      action: oneOf("off", "on", "reboot"),
      state: fenceState,
    }),
    arbiter: closed("votes reachable text", { given: closed("members primaryNumber") }),
  });
}

function plugin(level: StrictLevel): Shape {
  return closed("name reference summary file api verbs permissions timeouts", {
    kind: oneOf("resource-agent", "fence-device", "alert", "arbiter", "transport", "unknown"),
    origin: oneOf("bundled", "configured", "agreed", ...(level === 1 ? [] : ["installed"])),
    trust: oneOf("in-process, trusted", "sandboxed", "not sandboxed"),
    parameters: closed("name description type required default"),
    problem: closed("code text"),
  });
}

/** The methods that both levels have. */
function common(level: StrictLevel): Record<string, Shape> {
  return {
    status: status(level),
    "cib-query": document,
    "cib-history": closed("", { changes: pastChange }),
    "cib-document": document,
    backup: closed("cluster primary", {
      snapshot: closed("cib", {
        position: closed("primaryNumber index adoptedPrimary wholePrimary promisedPrimary intact empty", {
          promisedMembers: closed("id incarnation"),
        }),
        recentRequests: closed("id", { version }),
        history: pastChange,
      }),
    }),
    "cib-change": either(
      closed("", { outcome: oneOf("done"), version }),
      refused,
      closed("reason", { outcome: oneOf("unknown") }),
    ),
    request: either(closed("text", { outcome: oneOf("done") }), refused),
    "plugin-list": closed("", { plugins: plugin(level) }),
    // The command of level 1 never calls this.
    "plugin-describe": closed("", { plugins: plugin(4) }),
    "plugin-offer": closed("sha512", {
      plugin: plugin(level),
      signature: closed("signers text problem", { policy: oneOf("require", "warn", "off") }),
    }),
    "plugin-verify": closed("", {
      plugins: closed("kind name sha512 good", {
        findings: closed("good text", { what: oneOf("bytes", "manifest", "approval", "signature", "process") }),
      }),
    }),
    "plugin-prove": closed("good text", {
      comparisons: closed("subject verb present candidate agree reason"),
      nodes: closed("node text", { state: oneOf("proven", "refused", "silent", "absent") }),
    }),
    subscribe: closed("", { events: event }),
    "start-override": accepted,
    shutdown: accepted,
  };
}

const SINCE_LEVEL_4: Readonly<Record<string, Shape>> = {
  overview: open({
    nodes: open({
      kind: oneOf("member", "remote", "guest", "ping"),
      state: oneOf("online", "pending", "shutting-down", "offline", "unclean"),
    }),
    fencingHistory: open({ state: fenceState }),
    events: open({ severity }),
    transition: open({ moves }),
    plugins: open({ confinement, used: open({ state: pluginState }) }),
    leftBehind: open({ kind: oneOf("move", "standby", "maintenance", "stopped") }),
  }),
  "cib-check": closed("", { problems: closed("code element id path text", { severity: oneOf("error", "warning") }) }),
  "cluster-tool": closed("code out err"),
  "plugin-calls": closed("last", {
    calls: closed("subject verb tookMs more outcome reason good", {
      deeds: closed("text tookMs result", { failure: closed("denied text") }),
    }),
  }),
  events: closed("silent", { events: event }),
  "alert-test": closed("", { sent: closed("id path recipient problem") }),
  fencing: closed("readers silent", {
    nodes: closed("name", {
      devices: closed("id type", {
        machine: oneOf("same", "other"),
        readings: closed("from problem tookMs", { power: oneOf("on", "off", "unknown") }),
      }),
    }),
  }),
  "look-only": accepted,
  checkup: closed("", {
    nodes: closed("node", {
      answer: closed("version clockAheadMs", {
        findings: closed("text command", {
          topic: oneOf("clock", "links", "limits", "names", "space", "version", "watchdog", "cluster"),
        }),
      }),
    }),
  }),
  "member-list": closed("", { nodes: closed("id name votes here", { links: closed("address port") }) }),
  "member-add": closed("id nodes absent"),
  invite: closed("token untilEpochMs"),
  "member-remove": closed("nodes absent"),
  "key-change": closed("fingerprint nodes"),
  accounts: closed("", { nodes: closed("node", { files: closed("name text") }) }),
};

const placement = closed("resource node role activeOn", { causes: closed("code text") });

/** By level and method. */
export const RELEASED_RESPONSES: Readonly<Record<StrictLevel, ReadonlyMap<string, Shape>>> = {
  1: new Map(
    Object.entries({ ...common(1), why: closed("", { placements: placement, standing: quorumStateShape(1) }) }),
  ),
  4: new Map(Object.entries({ ...common(4), ...SINCE_LEVEL_4 })),
};

/** The pushes of both levels. */
export const RELEASED_PUSHES: Shape = either(
  closed("", { push: oneOf("event"), event }),
  closed("", { push: oneOf("changed") }),
  closed("count", { push: oneOf("dropped") }),
);
