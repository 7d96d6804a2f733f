// Tests which addresses of a standby are removed, and when.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { configurationAt } from "../../../runtime/model/cib/configuration.ts";
import { momentAt } from "../../../runtime/model/cib/moment.ts";
import { CONFIRM_MS, StrayGuard } from "../../../runtime/node/stray-addresses/guard.ts";
import { Harness, operation } from "../services/executor/harness.ts";

const VIP = "192.0.2.10";
const AGENT = 'class="ocf" provider="systole" type="ip-address"';
const REMOVED = ["warn", "stop", "announce on n1"];

/**
 * `holder` is the id of the node that runs the virtual IP, and `paused` that of a node in maintenance. 0 is no node.
 */
function cibOf({ holder = 1, address = `${VIP}/24 2001:DB8:0::10`, meta = "a=b", paused = 0, ids = ["vip"] } = {}) {
  const [name, value] = meta.split("=");
  const resources = ids.map(
    (id) => `<primitive id="${id}" ${AGENT}>
<instance_attributes id="${id}-p"><nvpair id="${id}-a" name="address" value="${address}"/></instance_attributes>
<meta_attributes id="${id}-m"><nvpair id="${id}-v" name="${name}" value="${value}"/></meta_attributes></primitive>`,
  );
  const states = [1, 2].map(
    (id) => `<node_state id="${id}" uname="n${id}"><transient_attributes id="${id}"><instance_attributes id="s${id}">
<nvpair id="m${id}" name="maintenance" value="${id === paused}"/></instance_attributes></transient_attributes>
<lrm id="${id}"><lrm_resources><lrm_resource id="vip" ${AGENT}>
<lrm_rsc_op id="vip_last_0" operation="monitor" call-id="1" rc-code="${id === holder ? 0 : 7}" op-status="0" interval="0"/>
</lrm_resource></lrm_resources></lrm></node_state>`,
  );
  return parseXml(
    `<cib><configuration><resources>${resources.join("")}</resources></configuration><status>${states.join("")}</status></cib>`,
  );
}

/**
 * The guard on n2. `show` reports an address on an interface, where it stays even after a stop. `advance` lets the time
 * for a confirmation pass, and returns what the guard has done.
 */
function standby(cib = cibOf(), isOnline = true) {
  const world = { cib, nowMs: 0 };
  const done: string[] = [];
  const guard = new StrayGuard({
    node: { id: "2", name: "n2" },
    cib: () => world.cib,
    configuration: () => configurationAt(world.cib, momentAt(0)),
    isOnline: () => isOnline,
    async stop() {
      done.push("stop");
      return { outcome: "done", text: "" };
    },
    announce: ({ name }) => done.push(`announce on ${name}`),
    warn: () => done.push("warn"),
    onBug: assert.ifError,
    timers: { nowMs: () => world.nowMs, after: () => () => undefined },
  });
  guard.observe([]);

  const show = (address = VIP, device = "eth0") => guard.observe([{ address, device }]);
  const advance = async (): Promise<string[]> => {
    guard.check();
    world.nowMs += CONFIRM_MS;
    guard.check();
    await turn();
    return done.splice(0);
  };
  return { world, show, advance };
}

test("a stray address of either version is removed and announced, with a backoff and one warning", async () => {
  for (const address of [VIP, "2001:db8::10"]) {
    const { show, advance } = standby();
    show(address);
    assert.deepEqual([await advance(), await advance(), await advance()], [REMOVED, [], REMOVED.slice(1)]);
  }
});

test("the holder's address, the only one, a shared one and one on lo stay, and any without quorum", async () => {
  const cases = [{ holder: 2 }, { holder: 0 }, { ids: ["vip", "twin"] }].map((options) => standby(cibOf(options)));
  for (const { show, advance } of [...cases, standby(cibOf(), false)]) {
    show();
    assert.deepEqual(await advance(), []);
  }

  const { show, advance } = standby();
  show(VIP, "lo");
  assert.deepEqual(await advance(), []);
});

test("an address that arrives before the status of its move is no alarm", async () => {
  const { world, show, advance } = standby();
  show();
  world.cib = cibOf({ holder: 2 });
  assert.deepEqual(await advance(), ["announce on n1"]);
});

test("in maintenance it is reported once, and removed afterwards", async () => {
  const metas = ["maintenance=true", "is-managed=false", "multiple-active=block"].map((meta) => ({ meta }));
  for (const options of [...metas, { paused: 1 }, { paused: 2 }]) {
    const { world, show, advance } = standby(cibOf(options));
    show();
    assert.deepEqual([await advance(), await advance()], [["warn"], []]);

    world.cib = cibOf();
    assert.deepEqual(await advance(), REMOVED);
  }
});

test("an address that the node had before it was configured stays, also after a lost carrier", async () => {
  const { world, show, advance } = standby(cibOf({ address: "192.0.2.11" }));
  show();
  world.cib = cibOf();
  show("127.0.0.1", "lo");
  show();
  assert.deepEqual(await advance(), ["warn"]);
});

test("the executor stops a stray copy without a result, but never what it has started meanwhile", () => {
  const harness = new Harness();
  const start = operation("start");
  const stray = start.resource;
  const request = { id: "1", resource: stray.id, stray, verb: "stop", meta: {}, parameters: {}, timeoutMs: 9 } as const;

  harness.give({ type: "agent-request", request });
  harness.answer({ outcome: "error", code: "generic", reason: "busy" });
  assert.deepEqual(harness.results, []);

  harness.run(start);
  harness.give({ type: "agent-request", request });
  harness.state("running");
  assert.deepEqual(harness.verbs, ["stop", "monitor"]);
});
