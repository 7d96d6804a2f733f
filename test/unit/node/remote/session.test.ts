// What a member lets a remote node know and change.

import assert from "node:assert/strict";
import { test } from "node:test";
import { editedValues } from "../../../../runtime/api/remote/edited-values.ts";
import { visibleConfiguration } from "../../../../runtime/api/remote/visible-cib.ts";
import { refusalOf } from "../../../../runtime/api/remote/write-policy.ts";
import { formatXml } from "../../../../runtime/formats/xml.ts";
import { childNamed, type Element, element } from "../../../../runtime/kernel/cib/element.ts";
import type { CibEdit } from "../../../../runtime/kernel/messages.ts";
import { resourcesAllowedOn } from "../../../../runtime/node/remote/placement.ts";
import { EVENT_LIMIT, RemoteSession } from "../../../../runtime/node/remote/session.ts";
import type { FromOwner } from "../../../../runtime/protocol/remote/messages.ts";
import { ATTRIBUTE_LIMITS } from "../../../../runtime/protocol/remote/methods.ts";
import type { AgentCall } from "../../../../runtime/services/calls.ts";
import type { UntimedEvent } from "../../../../runtime/services/node-events.ts";
import type { Operation } from "../../../../runtime/services/operation.ts";
import {
  ATTACHED,
  BUNDLE,
  member,
  type Parts,
  pairs,
  R1,
  remote,
  remoteCib,
  resource,
} from "../../model/status/remote-cibs.ts";

const withParameters = (id: string, values: Record<string, string>) =>
  resource(id, pairs("instance_attributes", `${id}-p`, values));
const ban = (id: string) => `<rsc_location id="ban-${id}" rsc="${id}" node="r1" score="-INFINITY"/>`;
const rule = (id: string, expression: string, score = "-INFINITY") =>
  `<rsc_location id="l-${id}" rsc="${id}"><rule id="r-${id}" score="${score}"><expression id="e-${id}" ${expression}/></rule></rsc_location>`;

const DB = { password: "in-the-clear", token: "secret:cluster:db-token", port: "5432" };
const RESOURCES = [
  R1,
  withParameters("power", { pcmk_host_list: "r1", login: "bmc-admin", password: "secret:cluster:bmc" }),
  withParameters("web", { token: "secret:cluster:web-token", root: "/srv/www" }),
  withParameters("db", DB),
];

const cibWith = (parts: Parts = {}) => remoteCib({ resources: RESOURCES, constraints: ban("db"), ...parts });
const withState = (running: string[], content = "") => [member(1, ["r1"]), remote("r1", running, ATTACHED, content)];

/**
 * A member's session with the remote node r1, from which db is banned by default. `secret` requests a secret as r1
 * would. `call` sends r1 an operation of db, and returns the message as JSON.
 */
function openSession(first: Element = cibWith()) {
  const world = { cib: first, sent: [] as FromOwner[], events: [] as UntimedEvent[] };
  const session = new RemoteSession(
    "r1",
    {
      cib: () => world.cib,
      redact: (text) => text.replaceAll("value of", "******"),
      cluster: { nodes: () => [], instances: () => [], attribute: () => "shared", record: (id) => `record of ${id}` },
      emit: (event) => world.events.push(event),
      replicaAccess: async (container) => ({ node: `in-${container}`, port: 3121, key: "00" }),
      secretValue: async (name) => `value of ${name}`,
      bundle: async () => undefined,
      replaceRecord: async (_resource, _expected, _value, node) => node === "r1",
      runTool: () => assert.fail(),
    },
    (message) => world.sent.push(message),
  );
  const secret = async (name: string, id: string) =>
    (await Promise.resolve(session.handlers.secret?.({ name, resource: id })).catch(() => undefined))?.secret;

  const call = (verb: AgentCall["verb"], intervalMs = 0) => {
    const common = {
      resource: { id: "db", class: "ocf", type: "Dummy" },
      parameters: DB,
      meta: {},
      timeoutMs: 1,
      intervalMs,
    };
    const operation: Operation = { ...common, transitionKey: verb, operationKey: "", action: verb, startDelayMs: 0 };
    session.send({ type: "call", call: { id: 1, verb, ...common }, ...(verb === "monitor" ? {} : { operation }) });
    return JSON.stringify(world.sent.at(-1));
  };
  return { world, session, secret, call };
}

test("the configuration decides what may run on a node, and a changing attribute does not", () => {
  const allowed = (parts: Parts, node = "r1") =>
    [...resourcesAllowedOn(cibWith(parts), node)].filter((id) => id !== "r1");
  const optIn = { properties: { "symmetric-cluster": "false" } };
  const ping = 'attribute="pingd" operation="not_defined"';

  assert.deepEqual(allowed({}), ["web"]);
  assert.deepEqual(allowed({ constraints: rule("web", 'attribute="#kind" operation="ne" value="cluster"') }), ["db"]);
  assert.deepEqual(allowed({ constraints: rule("web", ping) }).sort(), ["db", "web"]);
  assert.deepEqual(allowed({ ...optIn, constraints: "" }), []);
  assert.deepEqual(
    allowed({ ...optIn, constraints: rule("db", 'attribute="#uname" operation="eq" value="r1"', "0") }),
    ["db"],
  );
  assert.ok(!allowed({ resources: [...RESOURCES, BUNDLE] }).includes("inner"));
  assert.deepEqual(allowed({ resources: [...RESOURCES, BUNDLE] }, "box-0"), ["inner"]);
  assert.deepEqual(allowed({}, "r2"), []);
});

test("a node gets the key of a replica only while the container is placed there", async () => {
  const { session, call } = openSession();
  const access = (id: string) => Promise.resolve(session.handlers.replica?.({ resource: id }));
  await assert.rejects(access("db"));

  call("start");
  assert.equal((await access("db"))?.access?.node, "in-db");
});

test("a node gets only the secrets and records of the resources that may run on it", async () => {
  const { session, secret } = openSession();

  assert.equal(await secret("web-token", "web"), "value of web-token");
  for (const [name, id] of [
    ["db-token", "db"],
    ["db-token", "web"],
    ["bmc", "power"],
    ["bmc", "unknown"],
  ] as const)
    assert.equal(await secret(name, id), undefined, `${name} for ${id}`);

  assert.deepEqual(await session.handlers.record?.({ resource: "web" }), { value: "record of web" });
  assert.throws(() => session.handlers.record?.({ resource: "db" }));
  const replace = async (resource: string) =>
    await session.handlers["replace-record-once"]?.({ resource, value: "new", token: `of-${resource}` });
  assert.deepEqual(await replace("web"), { isReplaced: true });
  const refused = await replace("db");
  assert.deepEqual([refused?.isReplaced, typeof refused?.problem], [false, "string"]);
  assert.deepEqual(await session.handlers.attribute?.({ node: "n1", name: "replication-password" }), {});
});

test("claiming to run a banned resource reveals none of its passwords", async () => {
  const { session, secret, call } = openSession();

  for (const sent of [call("monitor"), call("monitor", 1_000), call("stop")]) {
    assert.match(sent, /5432/);
    assert.doesNotMatch(sent, /in-the-clear/);
  }
  assert.equal(await secret("db-token", "db"), undefined);

  const outcome = { outcome: "error", code: "not-installed", reason: "" } as const;
  const received = session.receive({ type: "outcome", id: 1, outcome });
  assert.deepEqual(received, { type: "outcome", id: 1, outcome: { outcome: "state", state: "stopped" } });
});

test("a resource that was banned or deleted keeps its secrets until its stop is committed", async () => {
  for (const changed of [cibWith(), cibWith({ resources: [R1], constraints: "" })]) {
    const { world, session, secret, call } = openSession(cibWith({ constraints: "" }));
    call("start");
    world.cib = changed;

    assert.match(call("stop"), /in-the-clear/);
    assert.match(call("monitor"), /in-the-clear/);
    assert.equal(await secret("db-token", "db"), "value of db-token");
    session.send({ type: "noted", resource: "db", transitionKey: "stop" });
    assert.equal(await secret("db-token", "db"), undefined);
  }
});

test("a new owner knows from the history what the node has still to stop", async () => {
  const { secret, call } = openSession(cibWith({ states: withState(["db"]) }));

  assert.equal(await secret("db-token", "db"), "value of db-token");
  assert.match(call("stop"), /in-the-clear/);
});

test("only changes that concern the node are sent to it", () => {
  const { world, session } = openSession();
  const sentAfter = (cib: Element): string[] => {
    world.cib = cib;
    session.changed();
    return world.sent.splice(0).map(({ type }) => type);
  };
  const attributes = `<transient_attributes id="r1">${pairs("instance_attributes", "t", { load: "3" })}</transient_attributes>`;

  assert.deepEqual(sentAfter(cibWith()), ["own-attributes", "plugins"]);
  assert.deepEqual(sentAfter(cibWith({ constraints: "", states: withState(["db", "web"]) })), []);
  assert.deepEqual(sentAfter(cibWith({ states: withState([], attributes) })), ["own-attributes"]);
});

test("events are attributed, redacted and limited, and cannot pose as the cluster's", () => {
  const { world, session } = openSession();
  for (let count = 0; count < 2 * EVENT_LIMIT.count; count += 1)
    session.receive({
      type: "event",
      kind: "plugin",
      code: count ? "plugin-hangs" : "fenced",
      severity: "info",
      text: "value of x",
    });

  assert.equal(world.events.length, EVENT_LIMIT.count);
  assert.deepEqual(world.events[0], {
    kind: "plugin",
    code: "plugin-report",
    severity: "info",
    node: "r1",
    text: "r1: ****** x",
  });
  assert.equal(world.events[1]?.code, "plugin-hangs");
  const reported = session.receive({ type: "outcome", id: 9, outcome: { outcome: "unknown", reason: "value of x" } });
  assert.doesNotMatch(JSON.stringify(reported), /value of/);
});

test("a node can neither fill the CIB with attributes nor set the cluster's own", () => {
  const { session } = openSession();
  const isAdmitted = (name: string, value: string | null = "1") =>
    session.receive({ type: "attribute", name, value, dampeningMs: 0 }) !== undefined;

  assert.ok(isAdmitted("master-web") && isAdmitted("systole-report-web"));
  for (const name of ["maintenance", "systole-kept-services", "a\0b"]) assert.ok(!isAdmitted(name), name);
  assert.ok(!isAdmitted("long", "x".repeat(ATTRIBUTE_LIMITS.valueCharacters + 1)));

  const admitted = Array.from({ length: ATTRIBUTE_LIMITS.count }, (_, index) => isAdmitted(`a${index}`));
  assert.equal(admitted.filter(Boolean).length, ATTRIBUTE_LIMITS.count - 2);
  assert.ok(isAdmitted("a0", null) && isAdmitted("another"));
});

test("tools see no record of the cluster, and no parameter of a foreign resource", () => {
  const properties = { "systole-record-db": "lineage", "systole-web-token-a": "hash", "no-quorum-policy": "stop" };
  const configuration = childNamed(cibWith({ properties }), "configuration") ?? assert.fail();
  const shown = formatXml(visibleConfiguration(configuration, (id) => id === "web"));

  for (const kept of ["/srv/www", "no-quorum-policy", 'id="power"', "ban-db"]) assert.ok(shown.includes(kept), kept);
  for (const hidden of ["lineage", "hash", "bmc", "5432"]) assert.ok(!shown.includes(hidden), hidden);
});

test("a tool's change may touch only the node's own permanent attributes", () => {
  const cib = cibWith({ nodes: '<node id="r1" uname="r1" type="remote"/>' });
  const node = (id: string) => [{ name: "configuration" }, { name: "nodes" }, { name: "node", id }];
  const set = (id: string, name: string): CibEdit => ({
    edit: "put",
    parent: node(id),
    element: element("instance_attributes", { id: "s" }, [element("nvpair", { id: "p", name, value: "true" })]),
  });
  const isAllowed = (edit: CibEdit) =>
    editedValues(cib, [edit], "r1")?.every((write) => !refusalOf(cib, { node: "r1", instance: "web" }, write));

  assert.ok(isAllowed(set("r1", "data-status")));
  const refused: CibEdit[] = [
    set("1", "standby"),
    set("r1", "maintenance"),
    { edit: "set", path: node("r1"), attributes: { type: "member" } },
    {
      edit: "delete",
      path: [{ name: "configuration" }, { name: "constraints" }, { name: "rsc_location", id: "ban-db" }],
    },
  ];
  for (const edit of refused) assert.ok(!isAllowed(edit));
});
