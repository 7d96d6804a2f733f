// Tests requests to the agent of a resource (an operator's action or a veto), and the recheck with which an agent asks
// for an earlier monitor.
//
// `Cluster` (cluster.ts) runs whole nodes in virtual time, and the test supplies their views.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { CibEdit } from "../../../runtime/kernel/messages.ts";
import type { AgentCall, AgentOutcome } from "../../../runtime/services/calls.ts";
import { YIELD_AFTER_MS } from "../../../runtime/services/executor/requests.ts";
import type { AgentRequest } from "../../../runtime/services/messages.ts";
import { AGENT_MS, Cluster } from "./cluster.ts";

const CONFIGURATION = `<crm_config><cluster_property_set id="options"><nvpair id="f" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
<nodes/><resources><primitive id="db" class="ocf" provider="systole" type="dummy">
<instance_attributes id="p"><nvpair id="dir" name="dir" value="/a"/></instance_attributes>
<meta_attributes id="m"><nvpair id="role" name="target-role" value="Started"/></meta_attributes>
<operations><op id="watch" name="monitor" interval="10s"/></operations></primitive></resources><constraints/>`;

class Rig extends Cluster {
  /** The agent calls on n1, where `db` runs. */
  readonly calls: (AgentCall & { readonly atMs: number })[] = [];
  /** Overrides the agent's answer to a call. Undefined keeps the usual answer. */
  answer: (call: AgentCall) => AgentOutcome | "hang" | undefined = () => undefined;

  constructor() {
    super(3, CONFIGURATION);
    this.onAgentCall = (node, call) => {
      if (node === "n1") this.calls.push({ ...call, atMs: this.nowMs });
      return this.answer(call);
    };
    this.start(1, 2, 3);
    this.view([1, 2, 3]);
  }

  /**
   * Sends a request, by default the action "reinit". Returns a function that reads its outcome, or the code of its
   * refusal.
   */
  ask(request: Partial<AgentRequest> = {}): () => string | undefined {
    const id = `request ${this.nowMs}`;
    const base = { id, resource: "db", verb: "action", meta: { action: "reinit" }, timeoutMs: 60_000 } as const;
    this.input(1, { type: "agent-request", request: { ...base, ...request } });
    return () => {
      const answer = this.answers.get(id);
      return answer?.outcome === "refused" ? answer.code : answer?.outcome;
    };
  }

  /** Changes a value of `db`: a parameter (set "p") or a meta attribute (set "m"). */
  set(set: "p" | "m", id: string, value: string): void {
    const name = set === "p" ? "instance_attributes" : "meta_attributes";
    const path = [{ name: "configuration" }, { name: "resources" }, { name: "primitive", id: "db" }];
    const edit: CibEdit = {
      edit: "set",
      path: [...path, { name, id: set }, { name: "nvpair", id }],
      attributes: { value },
    };
    this.input(1, { type: "change", request: { id: `${id} ${value}`, edits: [edit], who: "test", why: "test" } });
  }

  /** Asks, 1 ms from now, for a monitor within `afterMs`. */
  recheck(afterMs: number): void {
    this.after(1, () => this.input(1, { type: "recheck", resource: "db", afterMs }));
  }

  get monitorsAtMs(): number[] {
    return this.calls.filter(({ intervalMs }) => intervalMs > 0).map(({ atMs }) => atMs);
  }
}

function running(): Rig {
  const rig = new Rig();
  rig.run(1000);
  assert.deepEqual(rig.where("db"), ["n1"]);
  return rig;
}

describe("an operator's request for an agent", () => {
  it("that fails is answered, and does not count as a resource failure", () => {
    const rig = running();
    const before = rig.xml(1);
    rig.answer = ({ verb }) => (verb === "veto" ? { outcome: "error", code: "generic", reason: "behind" } : undefined);
    const answer = rig.ask({ verb: "veto", meta: { target: "n2" } });
    rig.run(1000);
    assert.equal(answer(), "agent-refused");
    assert.deepEqual([rig.calls.at(-1)?.meta["target"], rig.calls.at(-1)?.parameters["dir"]], ["n2", "/a"]);
    assert.equal(rig.xml(1), before);
  });

  it("waits for a monitor, and the next monitor waits for it", () => {
    const rig = running();
    rig.agentMs.set("monitor db", 500).set("action db", 30_000);
    rig.run(20_000, () => rig.monitorsAtMs.length > 0);
    const sinceMs = rig.nowMs;
    const answer = rig.ask();
    rig.run(31_000);
    const calls = rig.calls.filter(({ atMs }) => atMs > sinceMs).map(({ verb, atMs }) => [verb, atMs - sinceMs]);
    assert.deepEqual(calls, [
      ["action", 500],
      ["monitor", 30_500],
    ]);
    assert.equal(answer(), "done");
  });

  it("yields to a stop long before the coordinator would time that out", () => {
    const rig = running();
    rig.answer = ({ verb }) => (verb === "action" ? "hang" : undefined);
    const answer = rig.ask();
    rig.set("m", "role", "Stopped");
    rig.run(YIELD_AFTER_MS - 100);
    assert.deepEqual(rig.where("db"), ["n1"]);
    rig.run(1000);
    assert.deepEqual([answer(), rig.where("db")], ["interrupted", []]);
  });

  it("ends at its deadline", () => {
    const rig = running();
    rig.answer = ({ verb }) => (verb === "action" ? "hang" : undefined);
    const answer = rig.ask({ timeoutMs: 2000 });
    rig.run(2000);
    assert.equal(answer(), "timeout");
  });

  it("gets the configured parameters if the service is stopped", () => {
    const rig = running();
    rig.set("m", "role", "Stopped");
    rig.run(1000);
    rig.set("p", "dir", "/b");
    rig.run(1000);
    rig.ask();
    assert.deepEqual([rig.calls.at(-1)?.verb, rig.calls.at(-1)?.parameters], ["action", { dir: "/b" }]);
  });

  it("is refused for an unknown resource, and an action without quorum", () => {
    const rig = running();
    assert.equal(rig.ask({ resource: "other" })(), "not-here");
    rig.view([1]);
    rig.run(1000);
    assert.equal(rig.ask()(), "no-quorum");
  });
});

describe("a recheck", () => {
  it("brings one monitor forward, and never delays one", () => {
    const rig = running();
    rig.recheck(300);
    rig.run(2000);
    rig.recheck(60_000);
    rig.run(10_000);
    // The first recheck arrives at 1,001 ms. The second monitor follows the usual 10 s after the end of the first.
    assert.deepEqual(rig.monitorsAtMs, [1301, 11_301 + AGENT_MS]);
  });

  it("takes effect when it is requested during a start or during the monitor itself", () => {
    const rig = new Rig();
    rig.answer = ({ verb, intervalMs }) => {
      if (verb === "start" || (intervalMs > 0 && rig.monitorsAtMs.length < 3)) rig.recheck(200);
      return undefined;
    };
    rig.run(5000);
    const startMs = rig.whenDone({ action: "start" }) ?? 0;
    assert.deepEqual(
      rig.monitorsAtMs.map((atMs) => atMs - startMs),
      [201, 402, 603],
    );
  });
});
