// The problems of a node in the status.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ORDINARY_START_MS, statusOfReport } from "../../../runtime/advice/status/status-of-report.ts";
import { renderStatus } from "../../../runtime/cli/render/status.ts";
import { checkOf } from "../../../runtime/client/diagnostics/check.ts";
import { withRedactedTexts } from "../../../runtime/client/redacted.ts";
import { element } from "../../../runtime/kernel/cib/element.ts";
import type { StatusReport } from "../../../runtime/protocol/control/schema.ts";

function report(plugins: StatusReport["plugins"], alertProblems: readonly string[] = []): StatusReport {
  return {
    alertProblems: [...alertProblems],
    cluster: "shop",
    node: { id: 1, name: "n1", incarnation: 1, pid: 1, startedEpochMs: 0, version: "0.1.0", featureLevel: 1 },
    epochMs: 1_000,
    nodes: [{ id: 1, name: "n1", votes: 1 }],
    cib: element("cib"),
    transport: { name: "udp", links: [], peers: [] },
    inFlight: [],
    plugins,
    operations: [],
    fencingHistory: [],
    quorum: { neededVotes: 2, twoNode: false, waitForAll: false, autoTieBreaker: false },
    acceptsLoss: false,
    longestLagMs: 0,
    stateDirectory: "/var/lib/systole",
    stopping: false,
  };
}

/** The plugin problems, and the terminal output as one line. */
function shown(
  plugins: StatusReport["plugins"],
  alertProblems: readonly string[] = [],
): { readonly problems: readonly string[]; readonly text: string } {
  const status = statusOfReport(report(plugins, alertProblems));
  assert.deepEqual(status.plugins, plugins, "the JSON has it as data");
  const text = renderStatus(status, { width: 100, colour: false, unicode: false }).join(" ").replace(/\s+/g, " ");
  // The first problem is always that the node has not joined.
  return { problems: status.problems.slice(1), text };
}

test("sandboxed plugins are no problem", () => {
  const used = [{ plugin: "ocf:systole:dummy", state: "running" as const }];
  assert.deepEqual(shown({ confinement: "sandboxed", held: "Deno, user 65534", used }).problems, []);
});

test("unsandboxed plugins are reported for as long as they run, regardless of the event", () => {
  const { text } = shown({ confinement: "not sandboxed", held: "Node child process", used: [] });
  assert.match(text, /Plugins are not sandboxed on n1: .* They run in Node child process .* package deno/);
});

test("a node that starts no plugins reports that, and which ones are missing", () => {
  const problem = "agents/dummy is not started.";
  const { text, problems } = shown({
    confinement: "refused",
    held: "there is no Deno for this platform, and requireSandbox is set",
    used: [{ plugin: "ocf:systole:dummy", state: "refused", problem }],
  });
  assert.equal(problems.length, 1, "one line, not one for each plugin");
  assert.match(
    text,
    /n1 starts no plugin: there is no Deno .* ocf:systole:dummy cannot be used here\. Install Systole/,
  );
});

test("a plugin in use that is refused is named with the cause", () => {
  const { problems } = shown({
    confinement: "sandboxed",
    held: "Deno",
    used: [{ plugin: "ocf:systole:mine", state: "refused", problem: "It throws when it is loaded." }],
  });
  assert.deepEqual(problems, ["ocf:systole:mine cannot be used on n1: It throws when it is loaded."]);
});

test("a missing alert sink is reported once, by its recipient", () => {
  const problem = "There is no alert systole:nosuch on this node.";
  const used = [
    { plugin: "systole:nosuch", state: "refused", problem },
    { plugin: "ocf:systole:mine", state: "refused", problem: "It throws when it is loaded." },
  ] as const;
  const recipient = `Recipient mail is told of nothing: ${problem}`;
  const { problems } = shown({ confinement: "sandboxed", held: "Deno", used: [...used] }, [recipient]);
  assert.deepEqual(problems, [recipient, "ocf:systole:mine cannot be used on n1: It throws when it is loaded."]);
});

test("a node that lists its failing sinks is judged by that list, not by its texts", () => {
  const used = [{ plugin: "systole:nosuch", state: "refused", problem: "It is missing." } as const];
  const isShown = (alertProblem: string, failingSinks: string[]) =>
    statusOfReport({
      ...report({ confinement: "sandboxed", held: "Deno", used }, [alertProblem]),
      failingSinks,
    }).reportedProblems?.some(({ code }) => code === "plugin-refused");

  assert.equal(isShown("Reworded.", ["systole:nosuch"]), false);
  assert.equal(isShown("It is missing.", ["systole:other"]), true);
});

test("advice is shown, and is no problem", () => {
  const plain = report({ confinement: "sandboxed", held: "Deno", used: [] });
  const status = statusOfReport({ ...plain, advice: "Take 300." });
  assert.match(renderStatus(status, { width: 100, colour: false, unicode: false }).join(" "), /Advice\W+Take 300\./);
  assert.deepEqual(status.problems, statusOfReport(plain).problems);
});

test("the disaster recovery steps are shown only after a long wait, or on request", () => {
  const why = { reason: "No quorum. Consider accept-loss.", advisesRecovery: true };
  // `epochMs` is the node's uptime. A `seniority` of 0 means that the node has just started.
  const text = (epochMs: number, seniority: number, isFull = false): string => {
    const members = [{ id: 1, incarnation: 1, featureLevel: 5, primaryNumber: 3, seniority }];
    const status = statusOfReport({
      ...report({ confinement: "sandboxed", held: "", used: [] }),
      epochMs,
      nodes: [1, 2].map((id) => ({ id, name: `n${id}`, votes: 1 })),
      standing: {
        view: { id: { number: 1, proposer: 1 }, members, departures: [] },
        coordinator: 1,
        missing: [],
        quorate: false,
        primary: false,
        established: true,
        primaryNumber: 0,
        votes: 1,
        expectedVotes: 2,
        ...why,
      },
    });
    assert.equal(status.quorum.reason, why.reason);
    const lines = renderStatus(status, { width: 200, colour: false, unicode: false }, isFull);
    return [...lines, ...(isFull ? [] : checkOf(status).findings.map((finding) => finding.text))].join("\n");
  };
  assert.match(text(1_000, 0), /n1 started and is waiting for n2\./);
  assert.doesNotMatch(text(1_000, 0), /accept-loss/);
  assert.match(text(1_000, 0, true), /accept-loss/);
  assert.match(text(ORDINARY_START_MS, 0), /accept-loss/);
  assert.match(text(1_000, 1), /accept-loss/, "a running cluster has lost its quorum");
});

const PEER = { id: 2, name: "n2", links: [], sent: 0, received: 0, dropped: {} };
const LINKS = [
  { address: "a", silenceMs: 0 },
  { address: "b", silenceMs: 9_000 },
];
const TROUBLED: StatusReport = {
  ...report({ confinement: "not sandboxed", held: "Node", used: [] }, ["The password hunter2 is wrong."]),
  disabledObservers: [{ name: "metrics", error: "hunter2 is not a function" }],
  transport: {
    name: "udp",
    links: [],
    peers: [
      { ...PEER, links: LINKS, lastDrop: "Another key." },
      { ...PEER, lastDrop: "Upgrade.", isTooOld: true },
    ],
  },
};

test("each message of a node has a code, and is one warning of the check", () => {
  const status = statusOfReport(TROUBLED);
  assert.deepEqual(
    status.reportedProblems?.map(({ code }) => code),
    [
      "not-joined",
      "alert-failing",
      "observer-disabled",
      "packets-dropped",
      "link-lost",
      "node-too-old",
      "sandbox-missing",
    ],
  );
  assert.deepEqual(
    checkOf(status)
      .findings.filter(({ level }) => level === 1)
      .map(({ text }) => text),
    status.problems,
  );
});

test("redaction covers the facts of a problem and its wording, but not its code", () => {
  const redact = (text: string) => text.replace(/hunter2|link-lost/g, "***");
  for (const status of [
    statusOfReport(withRedactedTexts(TROUBLED, redact)),
    withRedactedTexts(statusOfReport(TROUBLED), redact),
  ]) {
    assert.doesNotMatch(JSON.stringify(status), /hunter2/);
    assert.match(JSON.stringify(status), /link-lost/);
  }
});
