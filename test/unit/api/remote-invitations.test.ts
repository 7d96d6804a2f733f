// Tests in which states of a remote node its key may be revoked.

import assert from "node:assert/strict";
import { test } from "node:test";
import { RemoteInvitations } from "../../../runtime/api/joining/remote-invitations.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../runtime/kernel/cib/edits.ts";
import type { Element } from "../../../runtime/kernel/cib/element.ts";
import { remoteKeyName, secretRecordEdit } from "../../../runtime/model/records/cluster-secrets.ts";
import { guardChange } from "../../../runtime/services/guard.ts";

/** r1 has a key, and a <node_state> with these attributes. */
function cibOf(attributes: string | undefined): Element {
  const state = attributes === undefined ? "" : `<node_state id="r1" uname="r1" remote_node="true" ${attributes}/>`;
  const cib = parseXml(`<cib><configuration><crm_config/><nodes/><resources>
    <primitive id="r1" class="ocf" provider="pacemaker" type="remote"/></resources></configuration><status>${state}</status></cib>`);
  const record = { revision: "0".repeat(32), changedEpochMs: 0 };
  const edited = applyEdits(cib, [secretRecordEdit(cib, remoteKeyName("r1"), record)]);
  return edited.ok ? edited.cib : assert.fail(edited.reason);
}

function revoke(cib: Element) {
  const unused = () => assert.fail("not part of a revocation");
  const invitations = new RemoteInvitations({
    host: { cib, standing: undefined, request: unused, emit: () => undefined },
    config: { cluster: "lab", self: { name: "n1" }, nodes: [] },
    remoteKeys: { set: unused, commit: unused, revoke: async (_node, _who, alongside) => void alongside?.(cib) },
    joinServer: { open: unused, withdraw: unused },
  });
  return invitations.revoke({ who: "test", node: "r1" });
}

const DOWN = 'in_ccm="false" expected="down" systole-epoch="7"';

const IN_DOUBT = {
  connected: 'in_ccm="true" expected="member" node_fenced="0"',
  lost: 'in_ccm="false" expected="member" node_fenced="0"',
  "dialled, but never reached": DOWN,
  "without a state": undefined,
};

for (const [title, attributes] of Object.entries(IN_DOUBT))
  test(`a node keeps its key while it is ${title}`, () =>
    assert.rejects(revoke(cibOf(attributes)), { code: "needed" }));

test("a node that has stopped or was fenced loses its key", async () => {
  for (const fenced of ["0", "1700000000"])
    assert.deepEqual(await revoke(cibOf(`${DOWN} node_fenced="${fenced}"`)), { changed: true });
});

test("a client cannot declare an unseen node fenced", () => {
  const request = { id: "forged", who: "test", why: "test", edits: [] };
  const change = {
    request,
    from: 1,
    previous: cibOf(undefined),
    next: cibOf(`${DOWN} node_fenced="1700000000"`),
    epochMs: 1,
  };
  const result = guardChange({ nodes: [] }, change);
  assert.equal("code" in result && result.code, "protected");
});
