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

interface KnownDifference {
  readonly reason: string;
  readonly cases: readonly string[];
  /** The outputs must be equal once these parts are removed from both. */
  readonly parts: RegExp;
}

/** The status must be the one that Systole acts on, and Systole reads a CIB as 3.0.2 does. */
export const KNOWN_DIFFERENCES: readonly KnownDifference[] = [
  {
    reason: "state: 2.1.5 ignores a <node_state> without uname, so a pending node is unclean",
    cases: ["node-pending-timeout", "pending-node-no-uname"],
    parts: /^.*(Node node-2|<node name="node-2"|CLUSTER (OK|WARN)).*\n|\nMigration Summary:\n|^ *<node_history\/>\n/gm,
  },
  {
    reason: "state: 2.1.5 and 3.0 disagree on whether an expired stop failure blocks the resource",
    cases: ["expired-stop-1"],
    parts: /, blocked|, 1 BLOCKED[^)]*| (blocked|managed)="\w+"/g,
  },
  {
    reason: "state: 2.1.5 lists a clone as stopped on an offline node that still has an instance; 3.0.2 does not",
    cases: ["stop-failure-no-quorum", "unmanaged-promoted"],
    parts: /^ *\* Stopped: .*\n/gm,
  },
  {
    reason: "state: after a failed migrate_to, 2.1.5 shows Stopped on the target, where the resource may be active",
    cases: ["migrate-fail-7"],
    parts: /(?<=test-vm\t.*\t )(Stopped|FAILED)|(?<=id="test-vm".*) (role|failed)="\w+"/g,
  },
  {
    reason: "state: 2.1.5 marks a lost remote node with reconnect_interval as shutting down, although it is fenced",
    cases: ["year-2038"],
    parts: /(?<=unclean="true".*) shutdown="\w+"/g,
  },
  {
    reason: "layout: tickets are listed by name; the order of 2.1.5 is neither that nor the order in the CIB",
    cases: ["migrate-partial-4"],
    parts: /^ *(<ticket |\* \S+: (granted|revoked)).*\n/gm,
  },
  {
    reason: "layout: --query-xml leaves out comments",
    cases: ["bug-lf-2508", "order-first-probes", "stonith-3"],
    parts: /^ *<!--.*?-->\n/gms,
  },
  {
    reason: "defect: --locate of 2.1.5 names a node of an unmanaged bundle twice",
    cases: ["bundle-probe-order-2"],
    parts: /(?<=^(resource .*\n))\1/gm,
  },
  {
    reason: "defect: in a clone that an LSB member makes anonymous, 2.1.5 numbers some members of the later copies",
    cases: ["force-anon-clone-max", "promoted-ordering"],
    parts: /(?<=dummy\d|apache2):1/g,
  },
  {
    reason: "defect: of a node's failures without operation_key, 2.1.5 keeps only the first",
    cases: ["group9", "promoted-demote"],
    parts: /^ *(\* |<failure id=")bar-rsc7[ _]start.*\n|(?<=named_volgroup\t.*) \(not installed\) /gm,
  },
  {
    reason:
      "defect: 2.1.5 omits two failures without operation_key, and shows their resources on unclean nodes as Started",
    cases: ["stonith-0"],
    parts: /^ *(\* |<(resource|failure) id=")rsc_c001n0[57](?!:).*\n/gm,
  },
  {
    reason: "defect: 2.1.5 escapes an exit reason twice in XML",
    cases: ["guest-host-not-fenceable"],
    parts: /(?<=&)amp;/g,
  },
  {
    reason: "defect: for a failure without queue-time, the XML of 2.1.5 is not valid; ours says 0",
    cases: ["migrate-fail-8", "migrate-fail-9"],
    parts: / queued="0" exec="0"/g,
  },
  {
    reason: "defect: 2.1.5 shows a start as pending although a later stop has succeeded",
    cases: ["735"],
    parts: /Starting( hadev2)?|Stopped/g,
  },
];
