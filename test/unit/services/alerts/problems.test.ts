// Pages and heartbeats, in whole clusters under virtual time. A notice is summarized as "key severity" or "key resolved".

import assert from "node:assert/strict";
import { test } from "node:test";
import { NOT_ASSESSED } from "../../../../runtime/advice/forecast/readiness.ts";
import { MAX_FINDINGS } from "../../../../runtime/advice/paging/findings.ts";
import { problem } from "../../../../runtime/advice/table.ts";
import { exitNodesEdits, holdEdits } from "../../../../runtime/model/edits/cluster-stop.ts";
import { reportAttribute, reportText } from "../../../../runtime/model/records/resource-report.ts";
import { orThrow } from "../../../../runtime/os/errors.ts";
import { POLL_MS } from "../../../../runtime/services/alerts/problems/keeper.ts";
import { isOpen, knownFaults } from "../../../../runtime/services/alerts/problems/list.ts";
import { REMINDER_MS } from "../../../../runtime/services/alerts/problems/notices.ts";
import {
  EFFECT_MS,
  HOLD_MS,
  INHERITED_CLEAR_MS,
  SLOW_HOLD_MS,
} from "../../../../runtime/services/alerts/problems/pages.ts";
import { MAX_ATTEMPTS, MAX_BACKOFF_MS } from "../../../../runtime/services/alerts/recipient.ts";
import type { AlertOutcome, SinkAbilities } from "../../../../runtime/services/calls.ts";
import type { Notice } from "../../../../sdk/mod.ts";
import { quotedOutput } from "../../../../sdk/quoted-output.ts";
import { Cluster, EPOCH_MS } from "../cluster.ts";

/** Long enough to open or to resolve a page. */
const LONG_MS = HOLD_MS + 2 * POLL_MS;
const ALL = [1, 2, 3];

const meta = (id: string, values: Record<string, string>): string => {
  const pairs = Object.entries(values).map(
    ([name, value]) => `<nvpair id="${id}-${name}" name="${name}" value="${value}"/>`,
  );
  return `<meta_attributes id="${id}-m">${pairs.join("")}</meta_attributes>`;
};
const service = (id: string): string =>
  `<primitive id="${id}" class="ocf" provider="systole" type="dummy"><operations><op id="${id}-o" name="monitor" interval="5s"/></operations></primitive>`;
const only = (id: string, node: string): string =>
  ["n1", "n2", "n3"]
    .filter((other) => other !== node)
    .map((other) => `<rsc_location id="${id}-${other}" rsc="${id}" node="${other}" score="-INFINITY"/>`)
    .join("");

interface Options {
  readonly resources?: string;
  readonly constraints?: string;
  readonly settings?: Record<string, string>;
  readonly abilities?: SinkAbilities;
}

/** Three nodes with one recipient. */
class Site extends Cluster {
  readonly notices: Notice[] = [];
  alertCount = 0;
  /** The recipient's answer to every call, if it fails. */
  failure: AlertOutcome | undefined;
  #told = 0;

  constructor({
    resources = service("db"),
    constraints = "",
    settings = { problems: "true" },
    abilities,
  }: Options = {}) {
    const power = '<primitive id="power" class="stonith" type="systole:dummy"/>';
    const alerts = `<alert id="desk" path="systole:webhook">${meta("desk", settings)}</alert>`;
    super(
      3,
      `<crm_config/><nodes/><resources>${power}${resources}</resources><constraints>${constraints}</constraints><alerts>${alerts}</alerts>`,
    );
    this.onAlertCall = (_, { alert, notice }) => {
      if (this.failure) return this.failure;
      if (alert) this.alertCount += 1;
      if (notice) this.notices.push(notice);
      return { outcome: "done", ...(abilities && { abilities }) };
    };
    this.start(...ALL);
    this.view(ALL);
    this.run(LONG_MS);
  }

  /** Lets time pass, and returns the new notices. */
  told(afterMs = LONG_MS): string[] {
    this.run(afterMs);
    const notices = this.notices.slice(this.#told);
    this.#told = this.notices.length;
    return notices.map((notice) => {
      if (notice.kind === "heartbeat") return notice.kind;
      return `${notice.key} ${notice.isReminder ? "reminder" : notice.state === "open" ? notice.severity : notice.state}`;
    });
  }

  lose(id: number, cause: "silent" | "left" = "silent"): void {
    this.kill(id);
    this.view(this.#upIds(), cause);
  }

  restore(...ids: number[]): void {
    for (const id of ids) this.boot(id);
    this.view(this.#upIds());
  }

  degrade(id: number, resource: string, degraded: string | undefined): void {
    const value = degraded === undefined ? null : reportText({ degraded });
    this.input(id, { type: "attribute", name: reportAttribute(resource), value });
  }

  setMaintenance(value: boolean): void {
    const set = [{ name: "configuration" }, { name: "crm_config" }, { name: "cluster_property_set", id: "p" }];
    const attributes = { name: "maintenance-mode", value: `${value}` };
    const edits = [{ edit: "set", path: [...set, { name: "nvpair", id: "p-m" }], attributes }] as const;
    this.input(1, { type: "change", request: { id: `${value}`, edits, who: "root", why: "" } });
    this.run(1_000);
  }

  #upIds(): number[] {
    return this.nodes.filter(({ up }) => up).map(({ id }) => id);
  }
}

for (const victim of [1, 2])
  test(`the loss of n${victim} is one page with its effects, and one all-clear`, () => {
    const site = new Site({ constraints: only("db", `n${victim}`) });
    assert.deepEqual(site.told(), []);
    site.lose(victim);
    assert.deepEqual(site.told(2 * EFFECT_MS), [`node/n${victim} critical`]);
    assert.match(site.notices[0]?.text ?? "", /db/);
    site.restore(victim);
    assert.deepEqual(site.told(2 * LONG_MS), [`node/n${victim} resolved`]);
    assert.deepEqual([site.alertCount, site.notices.map((notice) => "command" in notice)], [0, [true, false]]);
  });

test("the id of a site outlasts its coordinator and a restart of all nodes", () => {
  const site = new Site({ settings: { problems: "true", heartbeat: "10s" } });
  site.lose(1);
  site.run(LONG_MS);
  for (const id of [2, 3]) site.kill(id);
  site.restore(...ALL);
  site.run(LONG_MS);

  assert.deepEqual([...new Set(site.notices.map(({ sender }) => sender))], ["n1", "n2"]);
  assert.equal(new Set(site.notices.map(({ siteId }) => siteId)).size, 1);
});

test("a node that is back within the hold time still pages", () => {
  const site = new Site();
  site.lose(3);
  site.run(5_000);
  site.restore(3);
  assert.deepEqual(site.told(2 * LONG_MS), ["node/n3 warning", "node/n3 resolved"]);
});

test("a node that has stopped cleanly pages only if it stays away", () => {
  const site = new Site();
  site.input(3, { type: "shutdown" });
  site.run(5_000);
  site.lose(3, "left");
  assert.deepEqual([site.told(SLOW_HOLD_MS - LONG_MS), site.told(2 * LONG_MS)], [[], ["node/n3 warning"]]);
});

test("a service that fails long after the loss of a node has a page of its own", () => {
  const site = new Site({ constraints: only("db", "n1") });
  site.lose(3);
  site.run(10_000);
  site.degrade(1, "db", "behind");
  assert.deepEqual(site.told(2 * EFFECT_MS), ["node/n3 warning"]);

  site.onAgentCall = (_, { verb }) =>
    verb === "start" ? { outcome: "error", code: "generic", reason: "no" } : undefined;
  site.node(1).services.delete("db");
  assert.deepEqual(site.told(), ["resource/db critical"]);
});

test("a failed service is one page with those that need it, and its text quotes no output", () => {
  const order = '<rsc_order id="o" first="db" then="app"/>';
  const site = new Site({ resources: service("app") + service("db"), constraints: order });
  const reason = `ended with exit code 3${quotedOutput("record of Ann")}`;
  site.onAgentCall = (_, { verb, resource }) =>
    verb === "start" && resource.id === "db" ? { outcome: "error", code: "generic", reason } : undefined;
  for (const { services } of site.nodes) services.delete("db");

  assert.deepEqual(site.told(2 * EFFECT_MS), ["resource/db critical"]);
  assert.match(JSON.stringify(site.notices), /exit code 3/);
  assert.doesNotMatch(JSON.stringify(site.notices), /Ann/);
});

test("a page is sent again when it becomes critical, and a short problem is not sent at all", () => {
  const site = new Site({ constraints: only("db", "n2") });
  site.degrade(2, "db", "behind");
  site.run(HOLD_MS / 2);
  site.degrade(2, "db", undefined);
  assert.deepEqual(site.told(), []);

  site.degrade(2, "db", "behind");
  assert.deepEqual(site.told(), ["resource/db warning"]);
  site.input(2, {
    type: "attribute",
    name: reportAttribute("db"),
    value: reportText({ degraded: "x", unavailable: "x" }),
  });
  assert.deepEqual(site.told(), ["resource/db critical"]);
});

test("maintenance opens no page, and what remains after it does", () => {
  const site = new Site({ constraints: only("db", "n1") });
  site.setMaintenance(true);
  site.degrade(1, "db", "behind");
  for (const id of ALL) site.view([id]);
  assert.deepEqual(site.told(EFFECT_MS / 2), []);
  site.view(ALL);
  site.degrade(1, "db", "behind");
  assert.deepEqual(site.told(), []);

  site.setMaintenance(false);
  assert.deepEqual(site.told(4 * LONG_MS), ["resource/db warning"]);
});

test("a service that is down makes the page of an overdue maintenance critical", () => {
  const site = new Site({ constraints: only("db", "n1") });
  site.setMaintenance(true);
  site.input(1, {
    type: "attribute",
    name: reportAttribute("db"),
    value: reportText({ degraded: "x", unavailable: "x" }),
  });
  assert.deepEqual(site.told(2 * LONG_MS), []);

  site.readiness = {
    ...NOT_ASSESSED,
    isCurrent: true,
    faults: [{ code: "maintenance-overdue", text: "", command: "" }],
  };
  assert.deepEqual(site.told(), ["maintenance-overdue critical"]);
});

test("a stop of the cluster pages nobody, but a node that its start waits for does", () => {
  const site = new Site();
  for (const editsOf of [(cib) => holdEdits(cib, true), exitNodesEdits]) {
    const { edits } = orThrow(editsOf(site.node(1).machine.cib));
    site.input(1, { type: "change", request: { id: `${site.nowMs}`, edits, who: "root", why: "" } });
    assert.deepEqual(site.told(), []);
  }

  for (const id of ALL) site.kill(id);
  site.view([], "left");
  site.restore(1, 2);
  assert.deepEqual(site.told(2 * LONG_MS), ["node/n3 critical"]);
  site.restore(3);
  assert.deepEqual(site.told(2 * LONG_MS), ["node/n3 resolved"]);
});

test("an open page outlasts a restart of all nodes, and ends only when its problem is seen to be gone", () => {
  const site = new Site();
  const link = problem("link-down", "n3", "192.0.2.3");
  const answer = (ofThird: (typeof link)[] | undefined) => {
    site.ownProblems = [{ node: "n3", ...(ofThird && { problems: ofThird }) }];
  };
  answer([link]);
  assert.deepEqual(site.told(), ["links warning"]);

  for (const id of ALL) site.kill(id);
  answer(undefined);
  site.restore(...ALL);
  assert.deepEqual(site.told(3 * INHERITED_CLEAR_MS), []);
  answer([link]);
  assert.deepEqual(site.told(), []);
  answer([]);
  assert.deepEqual(site.told(), ["links resolved"]);
});

for (const away of [1, 3])
  test(`n${away} returns with an old list, and does not revive a page`, () => {
    const site = new Site({ constraints: only("db", "n2") });
    site.degrade(2, "db", "behind");
    site.run(2 * LONG_MS);
    site.lose(away, "left");
    site.degrade(2, "db", undefined);
    site.run(INHERITED_CLEAR_MS + LONG_MS);
    site.restore(away);
    const told = site.told(INHERITED_CLEAR_MS + LONG_MS).filter((one) => one.startsWith("resource/"));
    assert.deepEqual(told, ["resource/db warning", "resource/db resolved"]);
  });

test("each power cut of all nodes is one page, also if a node learns of it late", () => {
  const site = new Site();
  const learn = (backEpochMs: number) => {
    for (const id of ALL) for (const node of ["n1", "n2"]) site.input(id, { type: "unseen-loss", node, backEpochMs });
    return site.told(2 * LONG_MS);
  };

  for (let cut = 0; cut < 2; cut += 1) {
    for (const id of ALL) site.kill(id);
    site.restore(...ALL);
    const backEpochMs = EPOCH_MS + site.nowMs;
    site.run(2_000);
    assert.deepEqual([learn(backEpochMs), learn(backEpochMs)], [["cluster warning", "cluster resolved"], []]);
  }
});

test("an agent's warnings on all nodes share a page, which hides no failure of the service", () => {
  const site = new Site({ constraints: only("db", "n1") });
  const warning = (node: string) => problem("resource-warning", "db", { resource: "db", node, warning: "kept" });
  site.ownProblems = ["n2", "n3"].map((node) => ({ node, problems: [warning(node)] }));
  assert.deepEqual(site.told(), ["attention/resource/db warning"]);
  site.degrade(1, "db", "behind");
  assert.deepEqual(site.told(), ["resource/db warning"]);
});

test("a node without quorum pages, and the quorate cluster sends the all-clear", () => {
  const site = new Site({ settings: { problems: "true", heartbeat: "10s" } });
  for (const id of [1, 2]) site.kill(id);
  site.view([3]);
  site.told(1_000);
  assert.deepEqual(site.told(EFFECT_MS), ["cluster critical"]);

  site.restore(1, 2);
  const told = site.told(INHERITED_CLEAR_MS + LONG_MS);
  assert.deepEqual([...new Set(told)], ["heartbeat", "cluster resolved"]);
});

test("a heartbeat comes at its interval, beside the events", () => {
  const site = new Site({ settings: { heartbeat: "20s" } });
  site.told(0);
  assert.deepEqual(site.told(100_000), Array(5).fill("heartbeat"));
  assert.ok(site.alertCount > 0);
});

for (const outcome of ["error", "refused"] as const)
  test(`a page is never dropped, whatever its delivery answers: ${outcome}`, () => {
    const site = new Site();
    site.failure = { outcome, reason: "no" };
    site.lose(3);
    site.run(2 * MAX_ATTEMPTS * MAX_BACKOFF_MS);
    site.failure = undefined;
    assert.deepEqual(site.told(2 * LONG_MS), ["node/n3 warning"]);
  });

test("a failed notice is no problem of a node that no longer has to send it", () => {
  const site = new Site({ settings: { problems: "true", heartbeat: "10s" } });
  const failingSinks = () => site.node(1).machine.failingSinks.length;
  site.failure = { outcome: "error", reason: "no" };
  site.run(LONG_MS);
  assert.equal(failingSinks(), 1);

  site.setMaintenance(true);
  site.view([1]);
  site.run(2 * LONG_MS);
  assert.equal(failingSinks(), 0);
});

test("a page ends with its last recipient", () => {
  const site = new Site();
  site.lose(3);
  site.run(LONG_MS);
  const edits = [{ edit: "delete", path: [{ name: "configuration" }, { name: "alerts" }] }] as const;
  site.input(1, { type: "change", request: { id: "c", edits, who: "root", why: "" } });
  site.run(1_000);
  assert.deepEqual(
    site
      .node(2)
      .machine.problemEntries.filter(({ kind }) => kind === "page")
      .map(isOpen),
    [false],
  );
});

test("a sink that takes only notices needs no flag, and is reminded if it asks for that", () => {
  const site = new Site({ settings: {}, abilities: { events: false, notices: true, reminders: true } });
  site.lose(3);
  assert.deepEqual(site.told(HOLD_MS + 2.5 * REMINDER_MS), ["node/n3 warning", "node/n3 reminder", "node/n3 reminder"]);
  assert.equal(site.alertCount, 0);
});

test("the number of pages is bounded", () => {
  const site = new Site();
  const problems = Array.from({ length: 2 * MAX_FINDINGS }, (_, at) => problem("plugin-refused", "n1", `p${at}`, ""));
  site.ownProblems = [{ node: "n1", problems }];
  assert.equal(site.told().length, MAX_FINDINGS + 1);
});

test("the faults of the assessment outlast a restart of all nodes", () => {
  const site = new Site({ settings: {} });
  const faults = [{ code: "preflight", text: "db cannot start on n2.", command: "systole doctor", node: "n2" }];
  site.input(1, { type: "assessed", faults, expected: [], isConclusive: true, text: "" });
  site.run(1_000);
  for (const id of ALL) site.kill(id);
  site.restore(2, 3);
  assert.deepEqual(knownFaults(site.node(2).machine.problemEntries), faults);
});
