// Adds the records of remote nodes' keys to a simulated CIB, because a cluster treats a remote node without a key as
// never set up. Simulated links are not encrypted, so the keys themselves do not exist.

import { assert } from "../kernel/assert.ts";
import { applyEdits } from "../kernel/cib/edits.ts";
import type { Element } from "../kernel/cib/element.ts";
import { remoteKeyName, secretRecordEdit } from "../model/records/cluster-secrets.ts";

const RECORD = { revision: "0".repeat(32), changedEpochMs: 0 };

export function withRemoteKeys(cib: Element, nodes: readonly string[]): Element {
  if (nodes.length === 0) return cib;

  const edits = nodes.map((node) => secretRecordEdit(cib, remoteKeyName(node), RECORD));
  const edited = applyEdits(cib, edits);
  assert(edited.ok, "the records of remote nodes' keys do not fit the initial CIB");
  return edited.cib;
}
