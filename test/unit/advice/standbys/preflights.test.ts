// When a node runs preflight checks, and what the cluster reads of them.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { IDLE_ROUNDS, Preflights, ROUND_MS } from "../../../../runtime/advice/standbys/rounds/preflights.ts";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import { nodeState } from "../../../../runtime/model/cib/status-section.ts";
import { isBookkeeping, withoutPassiveAttributes } from "../../../../runtime/model/passive-attributes.ts";
import { SLOW_OPERATIONS } from "../../../../runtime/model/records/planned-work.ts";
import { preflightOf } from "../../../../runtime/model/records/preflight.ts";
import { sharedRecordEdit } from "../../../../runtime/model/records/shared-record.ts";
import { findingFor } from "../../../../runtime/protocol/remote/methods.ts";
import { transientPairs } from "../../../../runtime/services/attributes/edits.ts";
import { TAKES_NAME_CAUSE } from "../../../../runtime/services/calls.ts";

const MOMENT = { nowEpochSeconds: 0, zoneMinutes: 0 };

function primitive(id, type = "process", parameters = {}) {
  const pairs = Object.entries(parameters).map(
    ([name, value]) => `<nvpair id="${id}-${name}" name="${name}" value="${value}"/>`,
  );
  return `<primitive id="${id}" class="ocf" provider="systole" type="${type}">
    <instance_attributes id="${id}-i">${pairs.join("")}</instance_attributes></primitive>`;
}

/**
 * The CIB of n1, with `value` as its preflight attribute. The resources in `running` have started, and the others were
 * probed as stopped.
 */
function cibOf({ resources, constraints = "", properties = "", running = [] }, value) {
  const histories = [...resources.matchAll(/<primitive id="([^"]+)"/g)].map(([, id]) => {
    const [operation, code] = running.includes(id) ? ["start", 0] : ["monitor", 7];
    return `<lrm_resource id="${id}"><lrm_rsc_op id="${id}_last_0" operation="${operation}" interval="0" call-id="1" op-status="0"
      rc-code="${code}" transition-key="1:1:${code}:x"/></lrm_resource>`;
  });
  const pair =
    value === null ? "" : `<nvpair id="p" name="systole-preflight" value="${value.replaceAll('"', "&quot;")}"/>`;
  return parseXml(`<cib validate-with="pacemaker-3.9"><configuration>
    <crm_config><cluster_property_set id="o">${properties}</cluster_property_set></crm_config>
    <nodes><node id="1" uname="n1"/></nodes><resources>${resources}</resources><constraints>${constraints}</constraints></configuration>
    <status><node_state id="1" uname="n1"><lrm id="1"><lrm_resources>${histories.join("")}</lrm_resources></lrm>
    <transient_attributes id="1"><instance_attributes id="s">${pair}</instance_attributes></transient_attributes></node_state></status></cib>`);
}

/**
 * A node in virtual time, on which `pass` lets time pass. A check takes 10 ms, and `answer` gives its result. Updates
 * are committed at once.
 */
function start(cluster, answer = (_id) => ({ result: "ready", paths: [] })) {
  const timers = new Set<{ atMs: number; call: () => void }>();
  const node = { checked: [], writes: [], pendingResources: [], idleAgents: [], mostAtOnce: 0, configurationsRead: 0 };
  let [nowMs, atOnce, value] = [0, 0, null];

  const after = (delayMs, call) => {
    const timer = { atMs: nowMs + delayMs, call };
    timers.add(timer);
    return () => void timers.delete(timer);
  };
  const change = (changes) => {
    host.cib = cibOf(Object.assign(cluster, changes), value);
    preflights.changed();
  };
  const host = {
    cib: cibOf(cluster, null),
    standing: { primary: true, view: { members: [] } },
    stopping: false,
    attribute(_name, next) {
      node.writes.push(next);
      value = next;
      // As on a node, a change of the status leaves the configuration's element alone.
      host.cib = { ...host.cib, children: [host.cib.children[0], cibOf(cluster, value).children[1]] };
      preflights.changed();
    },
    pendingAttribute: () => undefined,
  };
  const plugins = {
    async secretNames() {
      node.configurationsRead += 1;
      return new Set(["key"]);
    },
    isIdle: ({ type }) => node.idleAgents.includes(type),
    findStray: async () => ({ state: "absent" }),
    survey: async ({ resource: { id } }, request) => cluster.survey?.(id, request),
    async preflight({ resource: { id }, isRunning }) {
      if (isRunning) return cluster.restartCheck ?? { result: "ready", paths: [] };
      node.checked.push(id);
      atOnce += 1;
      node.mostAtOnce = Math.max(node.mostAtOnce, atOnce);
      await new Promise((resolve) => after(10, resolve));
      atOnce -= 1;
      return answer(id);
    },
  };
  const preflights = new Preflights({
    self: { id: 1, name: "n1" },
    host,
    plugins,
    machine: node,
    clusterKey: () => new Uint8Array(32),
    collectPending: async () => ({ resources: [], complete: true }),
    onError: assert.ifError,
    secrets: { redact: (text) => text.replace("hunter22", "") },
    timers: { after, nowMs: () => nowMs },
    moment: () => MOMENT,
  });

  const pass = async (durationMs = 2_000) => {
    const endMs = nowMs + durationMs;
    for (;;) {
      await nextTurn();
      const [next] = [...timers].sort((one, other) => one.atMs - other.atMs);
      if (next === undefined || next.atMs > endMs) break;
      timers.delete(next);
      nowMs = next.atMs;
      next.call();
    }
    nowMs = endMs;
  };
  const state = (id) => preflightOf(host.cib, id, "n1", MOMENT).state;
  return Object.assign(node, { host, preflights, change, pass, state });
}

/** The result of a failed check, with the kind of thing that is missing and the paths that the check has used. */
const lacks = (cause, ...paths) => ({ result: { notReady: "Something is missing.", cause }, paths });

test("only what could be placed here and does not run here is checked", async () => {
  const node = start({
    resources: `${["idle", "active", "banned", "ruled"].map((id) => primitive(id)).join("")}<primitive id="bmc" class="stonith" type="x"/>`,
    constraints: `<rsc_location id="a" rsc="banned" node="n1" score="-INFINITY"/>
      <rsc_location id="b" rsc-pattern="^ru"><rule id="r" score="-INFINITY"><expression id="e" attribute="#uname" operation="ne" value="n2"/></rule></rsc_location>`,
    running: ["active"],
  });
  await node.pass();
  assert.deepEqual(node.checked, ["idle"]);
  assert.deepEqual(["idle", "active", "banned"].map(node.state), ["ready", "ready", "unknown"]);
});

test("the containers and addresses of a bundle are checked where it may run, and its resource is not", async () => {
  const bundle = (id, image) =>
    `<bundle id="${id}"><podman image="${image}" replicas="2"/><network ip-range-start="192.0.2.30"/>${primitive(`in-${id}`)}</bundle>`;
  const constraints = '<rsc_location id="a" rsc="banned" node="n1" score="-INFINITY"/>';
  const node = start({ resources: bundle("web", "web:1") + bundle("banned", "web:1"), constraints }, (id) =>
    id === "web-podman-1" ? lacks("file") : { result: "ready", paths: [] },
  );
  await node.pass(1.5 * ROUND_MS);
  const ids = ["web-ip-192.0.2.30", "web-ip-192.0.2.31", "web-podman-0", "web-podman-1"];
  assert.deepEqual([...new Set(node.checked)].sort(), ids);
  assert.deepEqual(ids.map(node.state), ["ready", "ready", "ready", "not-ready"]);

  node.change({ resources: bundle("web", "web:2") });
  assert.equal(node.state("web-podman-0"), "unknown", "a result is about one image");
});

test("the list of slow operations does not cause the resources to be read again, unlike other attributes", async (t) => {
  const node = start({ resources: primitive("app") });
  await node.pass();
  const parent = [
    { name: "status" },
    { name: "node_state", id: "1" },
    { name: "transient_attributes", id: "1" },
    { name: "instance_attributes", id: "s" },
  ];
  // The cache keys that reading a resource serializes show whether it was read.
  const keys = t.mock.method(JSON, "stringify").mock;
  const causesRead = async (name) => {
    const edit = { edit: "set", path: [...parent, { name: "nvpair", id: name }], attributes: { name, value: "app" } };
    node.host.cib = applyEdits(node.host.cib, [edit]).cib;
    node.preflights.changed();
    await node.pass();
    return keys.calls.some(({ arguments: [key] }) => key?.[0] === "ocf:systole:process");
  };

  assert.deepEqual([await causesRead(SLOW_OPERATIONS), await causesRead("site")], [false, true]);
});

test("rounds repeat, and write only when a result changes", async () => {
  let [pid, isBroken] = [100, true];
  const node = start({ resources: primitive("app") }, () => {
    pid += 1;
    return isBroken ? { result: { notReady: `[${pid}] bad file` }, paths: [] } : { result: "ready", paths: [] };
  });
  await node.pass(3.5 * ROUND_MS);
  assert.deepEqual([node.state("app"), node.checked.length, node.writes.length], ["not-ready", 4, 1]);

  isBroken = false;
  const refreshed = node.preflights.refresh().then(() => node.state("app"));
  await node.pass();
  assert.deepEqual([await refreshed, node.writes.length], ["ready", 2]);
});

test("an idle agent is started only for every fifth round, unless it has found a problem or somebody asks", async () => {
  const resources = primitive("awake") + primitive("well", "nginx") + primitive("broken", "nginx");
  const node = start({ resources }, (id) => (id === "broken" ? lacks("local") : { result: "ready", paths: [] }));
  await node.pass();
  node.idleAgents.push("nginx");
  node.checked.length = 0;
  const counts = () => ["awake", "well", "broken"].map((id) => node.checked.filter((one) => one === id).length);

  await node.pass(2 * IDLE_ROUNDS * ROUND_MS);
  assert.deepEqual(counts(), [2 * IDLE_ROUNDS, 2, 2 * IDLE_ROUNDS]);

  void node.preflights.refresh();
  await node.pass();
  assert.equal(counts()[1], 3);
});

test("the age is that of the oldest check, and a round renews it", async () => {
  const node = start({ resources: primitive("app") + primitive("active"), running: ["active"] });
  const seconds = () => Math.round(node.preflights.ageMs / 1_000);
  await node.pass(40_000);
  assert.equal(seconds(), 40);
  await node.pass(ROUND_MS - 35_000);
  assert.equal(seconds(), 5);

  node.change({ running: ["app", "active"] });
  await node.pass(20_000);
  assert.equal(seconds(), 0, "what runs here is ready now");
});

test("only a plugin that lacks something on this node is known to fail without further harm", async () => {
  const script = primitive("script").replace('provider="systole"', 'provider="heartbeat"');
  const resources = ["file", "local", "other"].map((id) => primitive(id)).join("") + script;
  const causes = { file: "file", local: "local", script: "file" };
  const node = start({ resources }, (id) => lacks(causes[id]));
  await node.pass();
  const contained = ["file", "local", "other", "script"].filter(
    (id) => preflightOf(node.host.cib, id, "n1", MOMENT).isContained,
  );
  assert.deepEqual(contained, ["file"]);
});

test("the attribute causes neither a transition nor an alert", async () => {
  const node = start({ resources: primitive("app") });
  await node.pass();
  const { cib } = node.host;
  assert.deepEqual(
    transientPairs(cib, "1").map(({ attributes }) => isBookkeeping(attributes.name)),
    [true],
  );
  assert.deepEqual(
    withoutPassiveAttributes(nodeState(cib, "1"), cib).children.map(({ name }) => name),
    ["lrm"],
  );
});

test("a result ends with its definition, and tells nothing about a secret", async () => {
  const node = start({ resources: primitive("app", "process", { program: "a", key: "one" }) });
  await node.pass();
  node.change({ resources: primitive("app", "process", { program: "a", key: "two" }) });
  await node.pass();
  assert.deepEqual([node.checked.length, node.writes.length], [2, 1]);

  node.change({ resources: primitive("app", "process", { program: "b", key: "two" }) });
  assert.equal(node.state("app"), "unknown");
  await node.pass();
  assert.equal(node.state("app"), "ready");
});

test("a problem is unknown only if an absent dependency could be its cause", async () => {
  const mount = primitive("first", "filesystem", { directory: "/srv/data" });
  const address = primitive("first", "ip-address");
  // Each row: a stopped resource before app in its group, what the check of app finds, and the published state.
  const cases = [
    [mount, lacks("file", "/srv/data/app"), "unknown"],
    [mount, lacks("file", "/srv/database"), "not-ready"],
    [mount, lacks("file"), "unknown"],
    [mount, lacks("address"), "not-ready"],
    [mount, { result: "ready", paths: ["/srv/data"] }, "unknown"],
    [mount, { result: "ready", paths: ["/etc/app"] }, "ready"],
    [address, lacks("address"), "unknown"],
    [address, lacks(undefined), "unknown"],
    [address, lacks("file", "/etc/app"), "not-ready"],
    [address, lacks("interface"), "not-ready"],
    [primitive("first", "anything"), lacks("interface"), "unknown"],
    [primitive("first", "anything"), lacks("file", "/usr/sbin/app"), "not-ready"],
    [primitive("first", "systemd-unit"), lacks("name"), "unknown"],
    [primitive("first", "nginx"), lacks("name"), "unknown"],
    [primitive("first", "anything"), lacks("name"), "unknown"],
    [address, lacks("name"), "not-ready"],
    [mount, lacks("name"), "not-ready"],
    [primitive("first", "anything"), lacks("local"), "not-ready"],
  ];
  for (const [first, finding, wanted] of cases) {
    const node = start({ resources: `<group id="g">${first}${primitive("app")}</group>` }, () => finding);
    await node.pass();
    assert.equal(node.state("app"), wanted, JSON.stringify([first, finding]));
  }
});

test("an unknown result only needs a start if a dependency is known to supply what the check has named", async () => {
  const mount = primitive("disk", "filesystem", { directory: "/srv/data" });
  const address = primitive("ip", "ip-address", { address: "192.0.2.10/24 2001:db8::10/64" });
  const second = primitive("ip2", "ip-address", { address: "192.0.2.11" });
  const unit = primitive("unit", "systemd-unit");
  const volume = '<primitive id="lv" class="ocf" provider="heartbeat" type="LVM-activate"/>';
  const unsure = (members, ...paths) => ({ result: { unknown: "Unsure.", ...members }, paths });
  const binds = (...addresses) => unsure({ cause: "address", addresses });
  // As above. An unknown result is a "limit" if only a start can tell more, and otherwise a "doubt".
  const cases = [
    [mount, lacks("file", "/srv/data/app"), "limit"],
    [mount, unsure({ cause: "file" }, "/srv/data/app"), "limit"],
    [mount, { result: "ready", paths: ["/srv/data"] }, "limit"],
    [mount + unit, lacks("file", "/srv/data/app"), "limit"],
    [mount, unsure({ cause: "file" }, "/var/lib/app"), "doubt"],
    [mount, lacks("file"), "doubt"],
    [mount, lacks(undefined), "doubt"],
    [mount, unsure({}), "doubt"],
    [unit, lacks("file", "/opt/app"), "doubt"],
    [volume, lacks("file", "/dev/vg/lv"), "limit"],
    [address, binds("192.0.2.10", "2001:DB8:0::10"), "limit"],
    [address + second, binds("192.0.2.10", "192.0.2.11"), "limit"],
    [address, binds("192.0.2.10", "192.0.2.1"), "doubt"],
    [address, lacks("address"), "doubt"],
    ["", binds("192.0.2.10"), "doubt"],
    [unit + address, lacks("service"), "limit"],
    [address + primitive("check", "http-check"), lacks("service"), "doubt"],
    [unit, lacks(undefined), "doubt"],
    ["", lacks("service"), "not-ready"],
    ["", unsure({ needsStart: true }), "limit"],
  ];
  for (const [before, finding, wanted] of cases) {
    const node = start({ resources: `<group id="g">${before}${primitive("app")}</group>` }, () => finding);
    await node.pass();
    const { state, needsStart } = preflightOf(node.host.cib, "app", "n1", MOMENT);
    const kind = needsStart ? "limit" : "doubt";
    assert.equal(state === "unknown" ? kind : state, wanted, JSON.stringify([before, finding]));
  }
});

test("dependencies count through constraints and groups, in one direction, until they run here", async () => {
  const storage = `<group id="storage">${primitive("fs", "filesystem", { directory: "/srv" })}</group>`;
  const node = start(
    {
      resources: `${primitive("before", "dummy")}${storage}${primitive("db", "dummy")}<group id="site">${primitive("app")}</group>`,
      constraints: `<rsc_order id="a" first="before" then="storage"/><rsc_order id="b" first="storage" then="db"/>
        <rsc_colocation id="c" rsc="site" with-rsc="db" score="INFINITY"/>`,
    },
    () => lacks("file", "/srv/x"),
  );
  await node.pass();
  assert.deepEqual(["before", "fs", "app"].map(node.state), ["not-ready", "not-ready", "unknown"]);

  node.change({ running: ["fs"] });
  await node.pass();
  assert.equal(node.state("app"), "not-ready");
});

test("nothing is checked in maintenance", async () => {
  const node = start({
    resources: primitive("app"),
    properties: `<nvpair id="m" name="maintenance-mode" value="true"/>`,
  });
  await node.pass(2 * ROUND_MS + 1_000);
  assert.deepEqual([node.checked, node.writes, node.state("app")], [[], [], "unknown"]);

  node.change({ properties: "" });
  await node.pass();
  assert.equal(node.state("app"), "ready");
});

test("checks wait for operations, and one that overlaps with a start is discarded", async () => {
  const node = start({ resources: primitive("app") }, () => {
    node.pendingResources = ["app"];
    return lacks("local");
  });
  node.pendingResources = ["other"];
  await node.pass();
  assert.deepEqual(node.checked, []);

  node.pendingResources = [];
  await node.pass();
  assert.deepEqual([node.checked, node.writes], [["app"], []]);
});

test("1,000 resources are checked two at a time, in a few small writes", async () => {
  const node = start({ resources: Array.from({ length: 1_000 }, (_, at) => primitive(`r${at}`)).join("") });
  await node.pass(10_000);
  assert.deepEqual([node.checked.length, node.mostAtOnce, node.state("r999")], [1_000, 2, "ready"]);
  assert.ok(node.writes.length <= 3 && node.writes.at(-1).length < 11_000, `${node.writes.length} writes`);
});

test("beside long operations, checks go on at a slow pace, unless somebody waits for them", async () => {
  const node = start({ resources: Array.from({ length: 500 }, (_, at) => primitive(`r${at}`)).join("") });
  node.pendingResources = ["other"];
  await node.pass(15_000);
  assert.ok(node.checked.length > 10 && node.checked.length < 50, `${node.checked.length} checks`);

  await Promise.all([node.preflights.refresh(), node.pass(5_000)]);
  assert.equal(node.state("r499"), "ready");
});

test("checks keep that pace while the results of other nodes arrive", async () => {
  const node = start({ resources: Array.from({ length: 500 }, (_, at) => primitive(`r${at}`)).join("") }, () => {
    node.host.cib = { ...node.host.cib };
    return { result: "ready", paths: [] };
  });

  await node.pass(5_000);

  assert.ok(node.checked.length > 10 && node.checked.length < 50, `${node.checked.length} checks`);
});

test("a burst of changes of a large configuration is read a few times, and its last change counts", async () => {
  const resources = Array.from({ length: 500 }, (_, at) => primitive(`r${at}`)).join("");
  const node = start({ resources });
  await node.pass(10_000);
  node.configurationsRead = 0;

  for (let change = 1; change <= 8; change += 1) {
    node.change({ resources: `${resources}${primitive("app", "process", { change })}` });
    await node.pass(300);
  }
  await node.pass();

  assert.equal(node.state("app"), "ready");
  assert.ok(node.configurationsRead <= 4, `read ${node.configurationsRead} times`);
});

test("data paths are surveyed after a start, in each full round and on request, and published without secrets", async () => {
  const surveyed = [];
  let realPath = "/srv/first";
  const survey = (id) => {
    surveyed.push(id);
    return { data: [{ path: "/data", realPath, mountPoint: "/", storage: "local" }] };
  };
  const node = start({ resources: primitive("db") + primitive("stateless", "dummy"), survey });
  await node.pass();
  node.change({ running: ["db"] });
  await node.pass((IDLE_ROUNDS - 1) * ROUND_MS);
  assert.deepEqual(surveyed, ["db", "db"]);

  await node.pass(ROUND_MS);
  assert.deepEqual([surveyed.length, node.writes.length], [3, 1]);
  assert.match(node.writes[0], /first/);

  realPath = "/srv/hunter22";
  await Promise.all([node.preflights.refresh(), node.pass()]);
  assert.doesNotMatch(node.writes.at(-1), /first|hunter22/);

  node.change({ properties: '<nvpair id="m" name="maintenance-mode" value="true"/>' });
  await node.pass(IDLE_ROUNDS * ROUND_MS);
  assert.equal(surveyed.length, 4);
});

const withFiles = (...paths) => ({
  data: [],
  files: { keyId: "k", entries: paths.map((path) => ({ path, kind: "content", state: "present" })) },
});

test("files are surveyed with a key for each resource, and in each round while a peer lists others", async () => {
  const keys = [];
  const survey = (_id, { key }) => keys.push(key) && withFiles("/srv/page", "/srv/hunter22");
  const node = start({ resources: primitive("web") + primitive("app"), survey });
  node.idleAgents.push("process");
  await node.pass(ROUND_MS + 2_000);
  assert.deepEqual([keys.length, new Set(keys).size], [2, 2]);
  assert.doesNotMatch(node.writes.at(-1), /hunter22/);

  const [configuration, status] = node.host.cib.children;
  const peer = nodeState(cibOf({ resources: "" }, node.writes.at(-1).replace("present", "missing")), "1");
  const states = [...status.children, { ...peer, attributes: { id: "2", uname: "n2" } }];
  node.host.cib = { ...node.host.cib, children: [configuration, { ...status, children: states }] };
  await node.pass(2 * ROUND_MS);
  assert.equal(keys.length, 4);
});

test("the files of a running resource age", async () => {
  const node = start({ resources: primitive("web"), running: ["web"], survey: () => withFiles("/srv/page") });
  await node.pass(3 * ROUND_MS);
  assert.equal(Math.round(node.preflights.ageMs / ROUND_MS), 3);
});

test("files that do not fit into the attribute displace no data", async () => {
  const data = [{ path: "/data", mountPoint: "/", storage: "local" }];
  const large = withFiles(...Array.from({ length: 200 }, (_, index) => `/${index}`.padEnd(800, "/x")));
  const node = start({ resources: primitive("a") + primitive("b"), survey: () => ({ ...large, data }) });
  await node.pass();

  assert.deepEqual(Object.values(JSON.parse(node.writes.at(-1)).surveys), [{ ...large, data }, { data }]);
});

test("a resource is checked again when its shared record changes", async () => {
  const node = start({ resources: primitive("guest") + primitive("other") });
  await node.pass();

  node.host.cib = applyEdits(node.host.cib, [sharedRecordEdit(node.host.cib, "guest", "moved")]).cib;
  node.preflights.changed();
  await node.pass();
  assert.deepEqual(node.checked, ["guest", "other", "guest"]);
});

test("a failed restart check leaves the resource ready, and stays until the next check", async () => {
  const node = start({ resources: primitive("web"), running: ["web"], restartCheck: lacks("file") });
  const result = () => preflightOf(node.host.cib, "web", "n1", MOMENT);
  node.idleAgents.push("process");
  await node.pass();
  assert.deepEqual(result(), { state: "ready", reason: "Something is missing." });

  const writes = node.writes.length;
  node.change({});
  await node.pass();
  assert.equal(node.writes.length, writes);
});

test("a remote node gives the cause `name` only to an owner that knows it", () => {
  const call = { resource: { id: "app", class: "ocf", type: "nginx" }, parameters: {} };
  const finding = { result: { notReady: "No such host.", cause: "name" }, paths: [] } as const;
  assert.deepEqual(findingFor({ ...call, meta: { [TAKES_NAME_CAUSE]: "true" } }, finding), finding);
  assert.deepEqual(findingFor({ ...call, meta: {} }, finding).result, { notReady: "No such host." });
});
