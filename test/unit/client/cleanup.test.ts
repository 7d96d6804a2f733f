// A cleanup returns when its probes have run, so that the next command knows where a service runs.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { connect } from "../../../runtime/client/mod.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { eventually } from "../../eventually.ts";
import { FakeNode } from "../cli/fake-node.ts";

const DUMMY = 'class="ocf" provider="systole" type="dummy"';
const RUNNING = `<lrm_resources><lrm_resource id="web" ${DUMMY}>
<lrm_rsc_op id="web_last_0" operation="start" interval="0" call-id="4" rc-code="0" op-status="0" transition-key="3:1:0:x"/></lrm_resource></lrm_resources>`;
/** After the cleanup: the history of web is gone, and a start record without a history means that a probe is due. */
const FORGOTTEN = `<start_record id="web" ${DUMMY}/>`;

/** A CIB with this history of web. The resource "old" has been waiting for its probe since before the cleanup. */
const cibWith = (web: string) =>
  parseXml(`<cib validate-with="pacemaker-3.9" admin_epoch="0" epoch="7" num_updates="0" have-quorum="1" dc-uuid="1"><configuration>
<crm_config/><nodes><node id="1" uname="n1"/></nodes><resources><primitive id="web" ${DUMMY}/></resources><constraints/></configuration>
<status><node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member">
<lrm id="1">${web}<start_record id="old" ${DUMMY}/></lrm></node_state></status></cib>`);

/** Resolves when the cleanup has twice seen that its probe is due. */
async function startCleanup(t: TestContext, signal?: AbortSignal) {
  const node = await FakeNode.start();
  node.cib = cibWith(RUNNING);
  const cluster = await connect({ socket: node.socket });
  t.after(cluster.close);
  t.after(() => node.stop());

  node.onRequest = () => {
    node.cib = cibWith(FORGOTTEN);
  };
  const calls = t.mock.method(cluster.connection, "call");
  const summary = cluster.resources.cleanup("web", signal);
  const queries = () => calls.mock.calls.filter(({ arguments: [method] }) => method === "cib-query").length;
  await eventually(() => queries() >= 3, "the cleanup waits", { timeoutMs: 30_000 });
  return { node, summary };
}

test("a cleanup waits for its own probes only", async (t) => {
  const { node, summary } = await startCleanup(t);
  node.cib = cibWith(RUNNING);
  assert.equal(await summary, "Done: cleanup.");
});

test("a cleanup that stops waiting names the probes that are due", async (t) => {
  const interrupt = new AbortController();
  const { summary } = await startCleanup(t, interrupt.signal);
  interrupt.abort();
  assert.match(await summary, /^Done: cleanup\.\n.*: web on n1\./);
});
