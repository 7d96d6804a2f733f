// What an agent on a remote node may write, and what follows from a refusal.
//
// A grant (`remote-grants`) lets an agent on a remote node write a cluster property, or an attribute of its peers. A
// tool that is refused exits with 4, the code for insufficient privileges.
//
// The CIBs are written by hand (../model/status/remote-cibs.ts). `member(id, running, isLost)` and `remote(name,
// running, state)` give the status of a node, with the resources that run there.

import assert from "node:assert/strict";
import { test } from "node:test";
import { missingGrants } from "../../../runtime/advice/checks/configuration/missing-grants.ts";
import { Refusals, type RefusalsHost } from "../../../runtime/api/remote/refusals.ts";
import { type RemoteToolDeps, RemoteTools } from "../../../runtime/api/remote/tools.ts";
import { refusalOf } from "../../../runtime/api/remote/write-policy.ts";
import { commandWarnings } from "../../../runtime/client/change/configuration-warnings.ts";
import { checkVetoes } from "../../../runtime/client/change/veto.ts";
import { applyEdits } from "../../../runtime/kernel/cib/edits.ts";
import type { Element } from "../../../runtime/kernel/cib/element.ts";
import { versionOf } from "../../../runtime/kernel/cib/version.ts";
import type { CibEdit } from "../../../runtime/kernel/messages.ts";
import { RESOURCES } from "../../../runtime/model/cib/sections.ts";
import { standbyEdits } from "../../../runtime/model/edits/cluster.ts";
import { degradations } from "../../../runtime/model/status/reports.ts";
import { clusterStatus } from "../../../runtime/model/status.ts";
import { validateCib } from "../../../runtime/model/validate.ts";
import { Entitlements } from "../../../runtime/node/remote/entitlements.ts";
import { orThrow } from "../../../runtime/os/errors.ts";
import { RemoteCluster } from "../../../runtime/remote/cluster.ts";
import { attributeEdit } from "../../../runtime/services/attributes/edits.ts";
import { exitStatusOf } from "../../../runtime/services/executor/ocf.ts";
import { agentCall } from "../../../runtime/services/executor/run.ts";
import { RemoteDaemon } from "../../../runtime/services/remote/daemon.ts";
import {
  ATTACHED,
  member,
  type Parts,
  pairs,
  power,
  R1,
  remote,
  remoteCib,
  resource,
} from "../model/status/remote-cibs.ts";

const GRANTS = "property:leader,attribute:lag";
const SET_LEADER = "crm_attribute -n leader -s replication -v r1";

const ban = (node: string) => `<rsc_location id="off-${node}" rsc="dbs" node="${node}" score="-INFINITY"/>`;
const primitive = (type: string, meta: Record<string, string>) =>
  `<primitive id="db" class="ocf" provider="heartbeat" type="${type}">${pairs("meta_attributes", "m", meta)}</primitive>`;

/** db is promoted on r1, has a replica on r2, and may not run on n3. */
function cibWith(grants: string, type = "Stateful", parts: Parts = {}): Element {
  const meta = pairs("meta_attributes", "c", { promotable: "true", "clone-max": "2" });
  const clone = `<clone id="dbs">${meta}${primitive(type, { "remote-grants": grants })}</clone>`;
  const instance = (node: string, score: string) => {
    const attributes = pairs("instance_attributes", `status-${node}`, { "master-db": score });
    const state = remote(
      node,
      ["db"],
      ATTACHED,
      `<transient_attributes id="${node}">${attributes}</transient_attributes>`,
    );
    return state.replace('"pacemaker" type="Dummy"', `"heartbeat" type="${type}"`);
  };
  const instances = [instance("r1", "9").replaceAll("start", "promote"), instance("r2", "5")];

  return remoteCib({
    resources: [power("n1 n2 n3 r1 r2"), R1, resource("r2"), clone],
    constraints: ban("n3"),
    states: [member(1, ["r1", "r2"]), member(2, ["power"]), member(3), ...instances],
    ...parts,
  });
}

function edited(cib: Element, edits: readonly CibEdit[]): Element {
  const applied = applyEdits(cib, edits);
  return applied.ok ? applied.cib : assert.fail(applied.reason);
}

const degraded = (cib: Element) => degradations(clusterStatus(cib).resources);
/** Checks the vetoes against putting this node in standby. Rejects if there is a veto. */
const standby = (cib: Element, node = "r1") =>
  checkVetoes({ who: "test", call: () => assert.fail() }, cib, edited(cib, orThrow(standbyEdits(cib, node)).edits), {});

/** A member whose changes are committed at once. */
function hostWith(first: Element): RefusalsHost & RemoteToolDeps["host"] {
  let cib = first;
  const set = (node: string, name: string, value: string | null): void => {
    const edit = attributeEdit(cib, node.replace("n", ""), name, value);
    if (edit !== undefined) cib = edited(cib, [edit]);
  };

  return {
    get cib() {
      return cib;
    },
    standing: undefined,
    emit: () => {},
    pendingAttribute: () => undefined,
    linkInput: (input) => {
      if (input.type === "link-message" && input.message.type === "attribute")
        set("r1", input.message.name, input.message.value);
    },
    request: async (request) => {
      if (request.request === "attribute") set(request.node, request.name, request.value);
      return { outcome: "done", text: "" };
    },
    change: async ({ edits }) => {
      cib = edited(cib, edits);
      return { outcome: "done", version: versionOf(cib) };
    },
  };
}

/** The member that holds the connection of r1, and runs the tools that the agents there call. */
function ownerWith(cib: Element) {
  const host = hostWith(cib);
  const refusals = new Refusals(host);
  const redactor = { redactCib: async (whole: Element) => whole };
  const tools = new RemoteTools(
    { host, redactor, config: { cluster: "lab", nodes: [] }, report: () => assert.fail() },
    refusals,
  );
  const caller = { node: "r1", entitlements: new Entitlements("r1", { cib: () => host.cib, redact: (text) => text }) };
  refusals.observe({ type: "link-dial", link: 1, endpoint: { node: "r1", server: "r1", port: 1 } });
  refusals.observe({ type: "link-attached", link: 1, node: "r1" });

  return {
    host,
    /** Runs a command line on behalf of the agent of the resource `claimed`. */
    run(line: string, claimed = "db") {
      const [name = "", ...args] = line.split(" ");
      return tools.run({ name, args, resource: claimed, pending: [] }, caller);
    },
    /**
     * Begins an operation of db. Returns a function that lets the agent succeed, and returns the exit code that the
     * cluster sees.
     */
    begin(action: "start" | "promote" | "demote" | "stop" | "monitor", transitionKey = "1") {
      const common = { resource: { id: "db", class: "ocf", type: "Stateful" }, parameters: {}, meta: {}, timeoutMs: 1 };
      const operation = { ...common, action, transitionKey, operationKey: "", intervalMs: 0, startDelayMs: 0 };
      refusals.observe({
        type: "link-send",
        link: 1,
        message: { type: "call", call: agentCall(1, operation, action, 1), operation },
      });

      return (): number => {
        const message = { type: "outcome", id: 1, outcome: { outcome: "exit", code: 0, reason: "" } } as const;
        const seen = refusals.review({ type: "link-message", link: 1, message });
        assert.ok(seen.type === "link-message" && seen.message.type === "outcome");
        return exitStatusOf(seen.message.outcome, false).rc;
      };
    },
  };
}

test("a granted name can be set, read back and deleted, and without the grant it cannot", async () => {
  const targets = ["-n leader", "-n leader -s own -i pair", "-n lag -N r2 -l reboot", "-n lag -N r2", "-n lag -N n2"];
  for (const target of targets) {
    const { run, host } = ownerWith(cibWith(GRANTS));
    assert.equal((await run(`crm_attribute ${target} -v 7`)).code, 0, target);
    assert.equal((await run(`crm_attribute ${target} -G -q`)).out, "7\n", target);
    assert.equal((await run(`crm_attribute ${target} -D`, "r2")).code, 4, target);
    assert.equal((await run(`crm_attribute ${target} -D`)).code, 0, target);
    assert.deepEqual(degraded(host.cib), []);
    assert.equal((await ownerWith(cibWith("")).run(`crm_attribute ${target} -v 7`)).code, 4, target);
  }
});

test("no syntax widens a grant, and each refusal degrades the instance", async () => {
  const lines = [
    "crm_attribute -n lag -v 1",
    "crm_attribute -n leader -N r2 -v 1",
    "crm_attribute -n leader -t rsc_defaults -v 1",
    "crm_attribute -n leader -s systole-cluster-stop -v 1",
    "crm_attribute -n leader -v secret:cluster:db",
    "crm_attribute -i options-stonith-enabled -v false",
    "crm_attribute -n stonith-enabled -D",
    "crm_attribute -n lag -N r2 -z -v 1",
    "crm_attribute -P . -N r2 -l reboot -D",
    "attrd_updater -n lag -N n3 -U 1",
    "attrd_updater -n systole-refused-db -U 1",
    "crm_master -N r2 -v 100",
    "crm_standby -N r2 -v on",
    "crm_resource -r db --meta -p remote-grants -v property:more",
    "crm_failcount -r db -D",
    "crm_ticket -t site -g -f",
    "cibadmin --modify -X <nvpair/>",
  ];
  for (const line of lines) {
    const { run, host } = ownerWith(cibWith(GRANTS, "Stateful", { properties: { "stonith-enabled": "true" } }));
    assert.equal((await run(line)).code, 4, line);
    assert.equal(degraded(host.cib)[0]?.node, "r1", line);
  }
});

test("new ids cannot fill the CIB", async () => {
  const { run } = ownerWith(cibWith(GRANTS));
  for (let count = 0; count < 20; count += 1) await run(`crm_attribute -n leader -i id${count} -v 1`);
  assert.equal((await run("crm_attribute -n leader -i last -v 1")).code, 4);
});

test("a name that controls the cluster is an invalid grant, and has no effect if it is stored", () => {
  const attributes = "standby Maintenance terminate shutdown fail-count-db #health-disk systole-report-db *".split(" ");
  const properties = ["stonith-enabled", "maintenance_mode", "systole-voters"];
  for (const name of [...attributes, ...properties]) {
    const node = attributes.includes(name) ? "r2" : undefined;
    const cib = cibWith(`${node === undefined ? "property" : "attribute"}:${name}`);
    assert.ok(
      validateCib(cib).some(({ code }) => code === "invalid-option"),
      name,
    );
    assert.ok(refusalOf(cib, { node: "r1", instance: "db" }, { node, name, value: "1" }), name);
  }
});

test("a node cannot use the grant of a resource that may not run on it", async () => {
  const cib = cibWith(GRANTS, "Stateful", { constraints: ban("r1"), states: [member(1, ["r1"]), remote("r1")] });
  const { run, host } = ownerWith(cib);
  assert.equal((await run(SET_LEADER)).code, 4);
  assert.equal(host.cib, cib);
});

test("the peers of a bundle's resource are its replicas, and their hosts if it targets those", () => {
  const peersWith = (target: string) => {
    const inside = primitive("galera", { "remote-grants": GRANTS, "container-attribute-target": target });
    const bundle = `<bundle id="dbs"><podman image="db" replicas="2"/><network control-port="3121"/>${inside}</bundle>`;
    const cib = remoteCib({ resources: [bundle], constraints: ban("n3"), states: [member(1), member(2), member(3)] });
    return ["dbs-1", "n2", "n3"].filter(
      (node) => !refusalOf(cib, { node: "dbs-0", instance: "db" }, { node, name: "lag", value: "1" }),
    );
  };
  assert.deepEqual([peersWith("guest"), peersWith("host")], [["dbs-1"], ["dbs-1", "n2"]]);
});

test("a refusal fails a start or a promotion, also under the next owner, but not a later one", async () => {
  for (const action of ["start", "promote"] as const) {
    const { run, begin, host } = ownerWith(cibWith(""));
    const end = begin(action);
    await run(SET_LEADER);
    // The exit codes of this operation, of the same operation under another owner, and of an operation of a later
    // transition.
    assert.deepEqual([end(), ownerWith(host.cib).begin(action)(), begin(action, "2")()], [4, 4, 0]);
  }
});

test("a refusal fails no demotion or stop, and a stop does not even see the error", async () => {
  const { run, begin, host } = ownerWith(cibWith(""));
  const endDemotion = begin("demote");
  assert.deepEqual([(await run(SET_LEADER)).code, endDemotion()], [4, 0]);

  const endStop = begin("stop");
  assert.deepEqual([(await run(SET_LEADER)).code, endStop()], [0, 0]);
  assert.equal((await run("crm_attribute -n leader -G -q")).out, "");
  assert.deepEqual(degraded(host.cib), []);
});

test("a refusal vetoes a switchover until the write is repeated, even if that changes nothing", async () => {
  const before = ownerWith(cibWith("attribute:lag", "Stateful", { properties: { leader: "r2" } }));
  await before.run(SET_LEADER);
  assert.match(
    degraded(before.host.cib)[0]?.reason ?? "",
    /update db --meta 'remote-grants=attribute:lag,property:leader'$/,
  );
  await assert.rejects(standby(before.host.cib), { code: "vetoed" });
  await standby(before.host.cib, "r2");

  const steps = Object.entries({ clone: "dbs", primitive: "db", meta_attributes: "m", nvpair: "m-remote-grants" });
  const path = [...RESOURCES, ...steps.map(([name, id]) => ({ name, id }))];
  const { run, host } = ownerWith(edited(before.host.cib, [{ edit: "set", path, attributes: { value: GRANTS } }]));
  await assert.rejects(standby(host.cib), { code: "vetoed" });

  await run("crm_attribute -n leader -v r2");
  assert.deepEqual(degraded(host.cib), []);
  await standby(host.cib);
});

test("a Redis that an earlier release has promoted is vetoed until it has its grant and its property", async () => {
  const redis = (grants: string, primary?: string) =>
    cibWith(grants, "redis", { properties: primary === undefined ? {} : { db_REPL_INFO: primary } });
  const grant = "property:db_REPL_INFO";

  for (const cib of [redis("", "r1"), redis(grant), redis(grant, "n1")]) {
    assert.equal(degraded(cib)[0]?.node, "r1");
    await assert.rejects(standby(cib), { code: "vetoed" });
  }
  await standby(redis(grant, "r1"));
});

test("the probe of such a Redis writes its property only when no replica can be running", async () => {
  const probe = async (banned: string[], onR2: string[]) => {
    const states = [member(1, ["r1", "r2"]), remote("r1", ["db"]), remote("r2", onR2)];
    const constraints = ["n1", "n2", "n3", ...banned].map(ban).join("");
    const { run, begin } = ownerWith(cibWith("property:db_REPL_INFO", "redis", { states, constraints }));
    begin("monitor");
    return (await run("crm_attribute -n db_REPL_INFO -v r1")).code;
  };
  assert.deepEqual([await probe(["r2"], ["db"]), await probe([], []), await probe(["r2"], [])], [4, 4, 0]);
});

test("the grants of well-known agents are named where a remote node may need them", async () => {
  for (const type of ["redis", "mysql", "mariadb", "galera", "pgsql"]) {
    const onMembers = cibWith("", type, { constraints: ban("r1") + ban("r2") });
    const [{ message: warning }] = await commandWarnings({ before: onMembers, after: cibWith("", type) }, "options");
    const [, grants = ""] = /remote-grants=([^']+)/.exec(warning) ?? assert.fail(type);
    assert.deepEqual([await missingGrants(onMembers), await missingGrants(cibWith(grants, type))], [[], []]);
  }
});

test("at its next attach, a daemon does not undo the write of a peer", () => {
  const daemon = new RemoteDaemon({
    name: "r2",
    incarnation: 1,
    ownership: { epoch: 1, owner: "n1" },
    recorded: () => [],
  });
  const cluster = new RemoteCluster("r2", { request: () => assert.fail() });
  for (const name of ["lag", "load"]) daemon.step({ type: "attribute", name, value: "1", dampeningMs: 0 }, 0);

  // The cluster's values of the daemon's attributes over time. In the end, a peer has changed `lag` to 2.
  for (const view of [{ load: "0" }, { lag: "1", load: "1" }, { lag: "2", load: "1" }]) {
    const attributes = Object.entries(view).map(([name, value]) => ({ name, value }));
    for (const change of cluster.update({ type: "own-attributes", attributes }))
      daemon.step({ type: "attribute-changed", ...change }, 0);
  }

  const message = { type: "attach", epoch: 1, owner: "n1", pingIntervalMs: 500 } as const;
  const sent = daemon
    .step({ type: "link-message", link: 1, message }, 0)
    .flatMap((effect) =>
      effect.type === "link-send" && effect.message.type === "attribute" ? effect.message.name : [],
    );
  assert.deepEqual(sent, ["load"]);
});
