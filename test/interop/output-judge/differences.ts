// Why our output differs from that of Pacemaker 2.1.5 on the reference cases, which were written for 3.0.2.

import { compareVersions } from "../../../runtime/model/values/text.ts";

/** Each rewrites what 2.1.5 misreads into the spelling that it knows. Both tools then get the rewritten CIB. */
export const RESPELLINGS: readonly { readonly reason: string; respell(text: string): string }[] = [
  {
    reason: "spelling: 2.1.5 ignores the property names of 3.0, such as fencing-enabled",
    respell: (text) =>
      text
        .replace(/name="fencing-(enabled|action|timeout)"/g, 'name="stonith-$1"')
        .replace('name="stop-removed-resources"', 'name="stop-orphan-resources"'),
  },
  {
    reason: "spelling: 2.1.5 ignores fail counts for each operation if the feature set is below 3.0.13",
    respell: (text) =>
      text.replace(/<cib\s[^>]*/, (root) => {
        const [stated = "", version = "0"] = /\scrm_feature_set="([^"]*)"/.exec(root) ?? [];
        return compareVersions(version, "3.0.13") < 0 ? `${root.replace(stated, "")} crm_feature_set="3.0.13"` : root;
      }),
  },
  {
    reason: "spelling: 2.1.5 takes a timestamp in in_ccm or crmd for false",
    respell: (text) =>
      text
        .replace(/ in_ccm="\d\d+"/g, ' in_ccm="true"')
        .replace(/ crmd="\d\d+"/g, ' crmd="online"')
        .replaceAll(' crmd="0"', ' crmd="offline"'),
  },
];

/** The status must be the one that Systole acts on, and Systole reads a CIB as 3.0.2 does. */
export const KNOWN_DIFFERENCES: readonly { readonly reason: string; readonly cases: readonly string[] }[] = [
  {
    reason: "state: 2.1.5 ignores a <node_state> without uname, so a pending node is unclean",
    cases: ["node-pending-timeout", "pending-node-no-uname"],
  },
  {
    reason: "state: 2.1.5 and 3.0 disagree on whether an expired stop failure blocks the resource",
    cases: ["expired-stop-1"],
  },
  {
    reason: "state: 2.1.5 lists more stopped clone instances; ours are those of the 3.0.2 summary",
    cases: ["stop-failure-no-quorum", "unmanaged-promoted"],
  },
  {
    reason: "layout: --locate lists the nodes of a bundle in another order, and each once; Systole runs no bundles",
    cases: [
      "bundle-probe-order-2",
      "bundle-promoted-anticolocation-3",
      "bundle-promoted-colocation-2",
      "bundle-promoted-colocation-6",
      "bundle-promoted-location-1",
      "notify-behind-stopping-remote",
    ],
  },
  {
    reason: "layout: --query-xml leaves out comments",
    cases: ["bug-lf-2508", "order-first-probes", "stonith-3"],
  },
  {
    reason: "layout: --query-xml of a clone keeps the heading of each group instance",
    cases: ["bug-1822", "cloned-group"],
  },
  {
    reason: "defect: of a node's failures without operation_key, 2.1.5 keeps only the first",
    cases: ["group9", "promoted-demote", "stonith-0"],
  },
  { reason: "defect: 2.1.5 escapes an exit reason twice in XML", cases: ["guest-host-not-fenceable"] },
  {
    reason: "defect: for a failure without queue-time, the XML of 2.1.5 is not valid; ours says 0",
    cases: ["migrate-fail-8", "migrate-fail-9"],
  },
  { reason: "defect: 2.1.5 shows a start as pending although a later stop has succeeded", cases: ["735"] },
  {
    reason: "layout: 2.1.5 lists stopped instances beyond clone-max",
    cases: [
      "anon-instance-pending",
      "bug-1572-1",
      "bug-1685",
      "bug-5059",
      "bug-cl-5168",
      "bug-lf-1852",
      "bug-lf-2171",
      "bug-lf-2544",
      "clone-anon-dup",
      "clone-anon-failcount",
      "clone-requires-quorum",
      "coloc-clone-stays-active",
      "coloc-unpromoted-anti",
      "colocate-primitive-with-clone",
      "colocation-influence",
      "colocation_constraint_stops_promoted",
      "failcount",
      "inc10",
      "inc6",
      "interleave-pseudo-stop",
      "interleave-restart",
      "interleave-stop",
      "load-stopped-loop",
      "novell-239082",
      "probe-2",
      "probe-3",
      "probe-4",
      "promoted-12",
      "promoted-13",
      "promoted-demote",
      "promoted-dependent-ban",
      "promoted-promotion-constraint",
      "stonith-1",
    ],
  },
];
