// Formats patchsets as Pacemaker's <diff format="2">, which `crm_diff` writes and `cibadmin --patch` reads.
// Source of the format: the output of crm_diff.

import { type Element, element } from "../kernel/cib/element.ts";
import { elementAt, formatPath, withVersion } from "../kernel/cib/version.ts";
import type { CibChange, Patchset } from "../kernel/messages.ts";

/** `after` is the resulting document, from which <change-result> is filled. */
export function patchsetToXml(patchset: Patchset, after: Element): Element {
  const version = element("version", {}, [
    withVersion(element("source"), patchset.source),
    withVersion(element("target"), patchset.target),
  ]);
  return element("diff", { format: "2" }, [version, ...patchset.changes.map((change) => changeToXml(change, after))]);
}

function changeToXml(change: CibChange, after: Element): Element {
  const path = formatPath(change.path);
  switch (change.operation) {
    case "create":
      return element("change", { operation: "create", path, position: `${change.position}` }, [change.element]);
    case "move":
    case "delete":
      return element("change", { operation: change.operation, path, position: `${change.position}` });
    case "modify": {
      const unset = change.unset.map((name) => element("change-attr", { name, operation: "unset" }));
      const set = Object.entries(change.set).map(([name, value]) =>
        element("change-attr", { name, operation: "set", value }),
      );
      const result = elementAt(after, change.path);
      const shown = result === undefined ? [] : [element(result.name, result.attributes)];
      return element("change", { operation: "modify", path }, [
        element("change-list", {}, [...unset, ...set]),
        element("change-result", {}, shown),
      ]);
    }
  }
}
